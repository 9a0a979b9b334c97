//! The status page of `mrcoordinator`, in HTML and as JSON.

use std::io;
use std::net::{SocketAddr, TcpListener, ToSocketAddrs};
use std::sync::Arc;

use cli::http::{self, Request, Response};
use parking_lot::Mutex;

use super::audience::Audience;
use super::ledger::Ledger;
use super::snapshot::Phase;

/// Allows the page only to run its own script, and to fetch the next status.
const SECURITY_POLICY: &str = "default-src 'none'; connect-src 'self'; style-src 'unsafe-inline'; \
                               script-src 'unsafe-inline'; frame-ancestors 'none'; base-uri 'none'";

/// The page: a single file that loads nothing except `/status.json`.
const PAGE: &str = include_str!("page.html");

/// A status page that already has its address, but does not answer requests yet.
pub(crate) struct StatusPage {
    listener: TcpListener,
    address: SocketAddr,
    audience: Arc<Audience>,
}

impl StatusPage {
    /// Binds an address `HOST:PORT`. It must be a loopback address, because other
    /// machines must not see the names of files on the page.
    pub(crate) fn bind(text: &str) -> Result<Self, String> {
        let addresses: Vec<SocketAddr> = text
            .to_socket_addrs()
            .map_err(|_| format!("--status {text}: expected HOST:PORT, such as 127.0.0.1:0"))?
            .collect();
        if !addresses.iter().all(|address| address.ip().is_loopback()) {
            return Err(format!(
                "--status {text}: the page is only for this machine: use 127.0.0.1, and ssh -L to \
                 open it from other machines"
            ));
        }
        let bound = TcpListener::bind(&*addresses)
            .and_then(|listener| Ok((listener.local_addr()?, listener)));
        match bound {
            Ok((address, listener)) => {
                Ok(StatusPage { listener, address, audience: Arc::default() })
            }
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => Err(format!(
                "--status {text} is in use by another program: use another port, or 0 for a free \
                 one"
            )),
            Err(error) => Err(format!("--status {text}: {error}")),
        }
    }

    /// Returns the URL for a browser.
    pub(crate) fn url(&self) -> String {
        format!("http://{}/", self.address)
    }

    /// Serves the page on other threads until the process ends. Returns the state
    /// of the browsers that show the page.
    pub(crate) fn serve(self, ledger: Arc<Mutex<Ledger>>) -> Result<Arc<Audience>, String> {
        let url = self.url();
        let StatusPage { listener, audience, .. } = self;
        let watched = Arc::clone(&audience);
        http::serve(listener, move |request| {
            let mut ended = false;
            let response = answer(&request, &ledger, &mut ended);
            let sent = request.respond(&response);
            watched.record_request(sent.is_ok() && ended);
        })
        .map_err(|error| format!("cannot serve {url}: {error}"))?;
        Ok(audience)
    }
}

/// Returns the response to a request. Sets `ended` if the response says how the job
/// ended.
fn answer(request: &Request<'_>, ledger: &Mutex<Ledger>, ended: &mut bool) -> Response {
    if !matches!(request.method.as_str(), "GET" | "HEAD") {
        return http::wrong_method("GET, HEAD");
    }
    match request.path.as_str() {
        "/" => Response::ok("text/html", PAGE.into())
            .with_header("Content-Security-Policy", SECURITY_POLICY),
        "/status.json" => {
            let status = ledger.lock().status();
            *ended = matches!(status.phase, Phase::Done | Phase::Failed);
            let json = serde_json::to_string(&status).expect("a status is plain data");
            Response::ok("application/json", json)
        }
        _ => http::refusal("404 Not Found", "the paths are / and /status.json"),
    }
}
