//! Runs with several brokers that have found bugs. The part `seeds` of `cargo xtask test` has random ones.

use shore_check::RunSpec;

/// These seeds found bugs in the ledger, in the checker's invariants, in the ISR after a failed write, in a repair, in
/// the producer state after a truncation, in an election after a crash, in a log without a topic id, and after a
/// damaged transaction marker. A change of the engine can make them miss their case.
#[test]
#[ignore = "the long run has it"]
fn seeds_that_once_failed_pass() {
    for seed in [
        54, 65, 237, 313, 634, 2_611, 3_367, 4_439, 6_112, 10_195, 10_284, 10_507, 20_837, 20_900, 22_046, 802_754,
        805_583, 807_314, 808_874, 903_577, 904_370, 1_003_894, 1_004_650, 1_004_793, 1_007_042, 1_008_813,
    ] {
        let report = RunSpec::cluster(seed).run();
        assert!(report.has_passed(), "{report}");
    }
}
