//! Random runs with several brokers. `cargo xtask sim clusters` runs more of them.

use shore_check::run_cluster;

#[test]
fn clusters_lose_no_record() {
    // 41: a node stops while it boots. 171: the leader changes while five batches are in flight. 196: a follower cannot
    // write, but stays in the cluster. 227: a change of in-sync replicas is refused after newer metadata has arrived.
    // 400141: a transaction coordinator that does not know of its successor yet refuses a commit, which is fatal for
    // the processor. 1000945: a leader that is cut off has a successor, and one of its old followers got an empty log.
    // 1001714 and 1002322: a follower cannot use a response whose high watermark the leader does not repeat.
    // 3000245: a leader does not respond to a batch, and its successor acknowledges those after it.
    for seed in [0, 1, 2, 41, 171, 196, 227, 400141, 1000945, 1001714, 1002322, 3000245] {
        let report = run_cluster(seed);
        assert!(report.problem.is_none(), "{report}\n{}", report.log.join("\n"));
    }
}
