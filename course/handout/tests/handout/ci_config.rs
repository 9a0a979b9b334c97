//! Checks the configuration of the GitHub workflows and the dev container, which cannot run here.

use crate::support::Workspace;

const KIT_WORKFLOWS: [&str; 3] = [
    include_str!("../../../../.github/workflows/ci.yml"),
    include_str!("../../../../.github/workflows/full.yml"),
    include_str!("../../../../.github/workflows/pages.yml"),
];

/// GitHub's actions, each with its first version for Node 24.
const MIN_ACTION_VERSIONS: [(&str, u32); 6] = [
    ("checkout", 5),
    ("setup-node", 5),
    ("upload-artifact", 6),
    ("download-artifact", 7),
    ("upload-pages-artifact", 5),
    ("deploy-pages", 5),
];

#[test]
fn workflows_and_dev_container_are_configured_correctly() {
    let workspace = Workspace::new("");
    let labs_yml = workspace.read(".github/workflows/labs.yml");
    let workflows = [KIT_WORKFLOWS[0], KIT_WORKFLOWS[1], KIT_WORKFLOWS[2], &labs_yml];
    for workflow in workflows {
        assert!(workflow.contains("rustup toolchain install") && !workflow.contains("rustup show"));
    }
    for workflow in workflows {
        for (_, action) in workflow.lines().filter_map(|line| line.split_once("uses: actions/")) {
            let (name, version) = action.split_once("@v").expect("an action has a version");
            let (_, first) =
                MIN_ACTION_VERSIONS.iter().find(|(known, _)| *known == name).expect(name);
            assert!(version.parse::<u32>().unwrap() >= *first, "{action}");
        }
    }

    // A file with an old date that is not in the cache's key would leave an outdated build.
    assert!(labs_yml.contains("cache-workspace-crates: true"));
    let line = |word| labs_yml.lines().find(|line| line.contains(word)).expect(word);
    let (_, folders) = line("-exec touch").split_once("find ").unwrap();
    for folder in folders.split(' ').take_while(|word| *word != "-exec") {
        assert!(workspace.has(folder), "{folder}");
        assert!(line("hashFiles").contains(&format!("'{folder}/**'")), "{folder}");
    }

    let container = workspace.read(".devcontainer/Dockerfile");
    assert!(container.contains("ENV RUSTUP_TOOLCHAIN=$RUST_VERSION"));
}
