//! Random runs with several brokers. `cargo xtask sim clusters` runs more of them.

use shore_check::run_cluster;

#[test]
fn clusters_lose_no_record() {
    for seed in 0..12 {
        let report = run_cluster(seed);
        assert!(report.problem.is_none(), "{report}\n{}", report.log.join("\n"));
    }
}
