//! The test binary of a fake lab, which speaks the protocol of `lab play` without the simulator.

use std::{env, fs};

#[test]
fn my_scenarios() {
    let request = fs::read_to_string(env::var("SCENARIO_REQUEST").unwrap()).unwrap();
    if request.contains("hang") {
        fs::write("pid", std::process::id().to_string()).unwrap();
        loop {
            std::thread::park();
        }
    }
    if request.contains("typo") {
        return send("scenario", r#"{"Invalid":{"line":2,"message":"not a command"}}"#);
    }
    let first: usize = env::var("SCENARIO_FRAMES").unwrap().parse().unwrap();
    let field = if env::var("SCENARIO_OMIT_PRIVATE").is_ok() { "" } else { "secret field" };
    for line in 1..=2 {
        send("scenario", &format!(r#"{{"Line":{line}}}"#));
        print!("secret print {line}");
        if line >= first {
            send("frame", &format!(r#"{{"field":"{field}","value":"</script><!--"}}"#));
        }
        send("scenario", r#"{"Shown":["secret state"]}"#);
    }
    let ending =
        r#""seed":18446744073709551615,"hash":0,"failure":"panic","report":"secret report""#;
    send("scenario", &format!(r#"{{"End":{{{ending}}}}}"#));
}

fn send(kind: &str, json: &str) {
    println!("\u{1e}{kind} {json}");
}
