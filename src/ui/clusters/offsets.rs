//! The offsets of the copied topics in both clusters, and the failover with its results.

use shore_page_model::protocol::Command;
use shore_sim::{Action, ClusterAction};
use shore_view::message::{Clusters, FailoverReport, MirroredGroup, MirroredPartition, MirroredTopic, Side, Tally};
use shore_view::text;
use yew::prelude::*;

use super::on_select_record;
use crate::ui::context::Ui;

/// One table for each group of a topic, or one for a topic without groups.
pub fn tables(ui: &Ui, clusters: &Clusters) -> Html {
    let of_topic = |topic: &MirroredTopic| match &topic.groups[..] {
        [] => vec![table(ui, clusters, topic, None)],
        groups => groups.iter().map(|group| table(ui, clusters, topic, Some(group))).collect(),
    };
    html! {
        <section class="card offsets" data-anchor="mirror:offsets" aria-label="Offsets" tabindex="0">
            <>{ for clusters.topics.iter().flat_map(of_topic) }</>
            if clusters.topics.is_empty() {
                <p class="muted">{ "When MirrorMaker copies a topic, its offsets in both clusters appear here." }</p>
            }
        </section>
    }
}

fn table(ui: &Ui, clusters: &Clusters, topic: &MirroredTopic, group: Option<&MirroredGroup>) -> Html {
    let [source, target] = [topic.source, topic.source.other()].map(|side| &clusters.site(side).name);
    let has_moved = group.is_some_and(|group| group.has_moved);
    // In a lesson, the forecast would answer the question that the learner is asked.
    let counted = group.filter(|_| has_moved || !ui.guide.is_limited);
    let has_skipped = counted.is_some_and(|group| group.skipped() > 0);
    let uncopied = if clusters.is_lost(topic.source) { "Never copied" } else { "Not copied yet" };
    let mut heads = vec![format!("End in {source}"), format!("End in {target}"), uncopied.into()];
    if group.is_some() {
        heads.extend([format!("Committed in {source}"), format!("Translated for {target}")]);
        heads.extend(counted.map(|_| if has_moved { "Handled twice" } else { "Would be read again" }.into()));
        heads.extend(has_skipped.then(|| if has_moved { "Skipped" } else { "Would be skipped" }.into()));
    }
    let number = |number: Option<i64>| Html::from(number.map_or("none".to_owned(), text::format_number));
    let tally = |tally: Tally| match tally.first {
        Some(id) => html! {
            <button class="button plain slim" title="Show the history of the first one"
                onclick={on_select_record(ui, clusters, topic.source, id)}>{ text::format_number(tally.count) }</button>
        },
        None => number(Some(tally.count)),
    };
    let partition_row = |(index, partition): (usize, &MirroredPartition)| {
        let mut cells = vec![number(Some(partition.source_end)), number(Some(partition.copy_end))];
        cells.push(tally(partition.uncopied));
        if let Some(progress) = group.map(|group| &group.partitions[index]) {
            cells.push(if topic.knows_commits { number(progress.committed) } else { "unknown".into() });
            cells.push(number(progress.translated));
            cells.extend(counted.map(|_| tally(progress.repeated)));
            cells.extend(has_skipped.then(|| tally(progress.skipped)));
        }
        let name = html! { <span class="mono">{ text::partition(&topic.name, partition.index) }</span> };
        row(name, &heads, cells.into_iter().map(Some).collect())
    };
    let mut totals = vec![None, None, Some(number(Some(topic.uncopied())))];
    totals.extend(group.iter().flat_map(|_| [None, None]));
    totals.extend(counted.map(|group| Some(number(Some(group.repeated())))));
    totals.extend(counted.filter(|_| has_skipped).map(|group| Some(number(Some(group.skipped())))));
    let title = match group {
        Some(group) => format!("Offsets of {} and {}", topic.name, group.id),
        None => format!("Offsets of {}", topic.name),
    };
    let subtitle = format!("Copied from {source} to {} in {target}", topic.copy);
    html! {
        <table class="table">
            <caption><b>{ title }</b><small>{ subtitle }</small></caption>
            <thead>
                <tr>
                    <th scope="col">{ "Partition" }</th>
                    <>{ for heads.iter().map(|head| html! { <th scope="col">{ head }</th> }) }</>
                </tr>
            </thead>
            <tbody>{ for topic.partitions.iter().enumerate().map(partition_row) }</tbody>
            if topic.partitions.len() > 1 {
                <tfoot>{ row("Total".into(), &heads, totals) }</tfoot>
            }
        </table>
    }
}

/// A narrow stage has no room for the columns, so it shows each value below its label.
fn row(name: Html, heads: &[String], values: Vec<Option<Html>>) -> Html {
    let cell = |(head, value): (&String, Option<Html>)| {
        html! { <td data-label={value.is_some().then(|| head.clone())}>{ value }</td> }
    };
    html! { <tr><td>{ name }</td><>{ for heads.iter().zip(values).map(cell) }</></tr> }
}

pub fn failover(ui: &Ui, clusters: &Clusters) -> Html {
    let content = match clusters.failover {
        Some(report) => results(ui, clusters, report),
        None => forecast(ui, clusters),
    };
    html! { <section class="card failover" data-anchor="mirror:failover" aria-label="Failover">{ content }</section> }
}

fn forecast(ui: &Ui, clusters: &Clusters) -> Html {
    let copies_from = |side| clusters.topics.iter().any(|topic| topic.source == side);
    let from = if copies_from(Side::Second) && !copies_from(Side::First) { Side::Second } else { Side::First };
    let [source, target] = [from, from.other()].map(|side| &clusters.site(side).name);
    let about = format!(
        "Fail over kills {source}, and restarts its clients in {target} 5 s later. There, each group resumes at its \
         translated offsets."
    );
    html! {
        <>
            <h2>{ format!("What if {source} fails now?") }</h2>
            <p>{ about }</p>
            if !copies_from(from) {
                <p class="small warning">{ format!("No records have been copied to {target}.") }</p>
            } else if let Some((records, topics)) = unmirrored(clusters, from) {
                <p class="small warning">
                    { format!("MirrorMaker does not copy {topics}, so {records} would stay behind.") }
                </p>
            }
            <footer>
                <button class="button primary" data-anchor="control:failover" onclick={on_fail_over(ui, source)}>
                    { "Fail over" }
                </button>
                if copies_from(from.other()) && !ui.guide.is_limited {
                    <button class="button" onclick={on_fail_over(ui, target)}>
                        { format!("Fail {target} instead") }
                    </button>
                }
            </footer>
        </>
    }
}

fn results(ui: &Ui, clusters: &Clusters, report: FailoverReport) -> Html {
    let [source, target] = [report.from, report.from.other()].map(|side| &clusters.site(side).name);
    let time = text::clock_in_seconds(report.at_micros);
    let figure = |class: &'static str, label: &'static str, count: i64| {
        let class = classes!((count > 0).then_some(class));
        html! { <div {class}><dt>{ label }</dt><dd>{ text::format_number(count) }</dd></div> }
    };
    let about = match report.uncopied {
        _ if !clusters.topics.iter().any(|topic| topic.source == report.from) => {
            format!("MirrorMaker has copied no topic to {target}, so the records of {source} stay behind.")
        }
        0 => format!("All records of the copied topics are in {target}."),
        1 => format!("1 record is only on the disks of {source}."),
        count => format!("{} records are only on the disks of {source}.", text::format_number(count)),
    };
    let is_copied_back = clusters.topics.iter().any(|topic| topic.source != report.from);
    let warning = format!("Failing back kills {target}, and nothing copies its new records to {source}.");
    // At the time of the failover, it has happened already.
    let rewind = ui.on_command(Command::GoTo { micros: report.at_micros.saturating_sub(1) });
    html! {
        <>
            <h2>{ format!("Failed over at {time}") }</h2>
            <dl>
                { figure("bad", if report.is_down { "Never copied" } else { "Not copied yet" }, report.uncopied) }
                { figure("doubtful", "Handled twice", report.handled_twice) }
                { (report.skipped > 0).then(|| figure("bad", "Skipped", report.skipped)) }
            </dl>
            <p class="small muted">{ about }{ " The numbers in the table open the history of a record." }</p>
            if let Some((records, topics)) = unmirrored(clusters, report.from) {
                <p class="small warning">
                    { format!("This includes {records} of {topics}, which MirrorMaker does not copy.") }
                </p>
            }
            if !ui.guide.is_limited && !report.is_down && !is_copied_back {
                <p class="small warning">{ warning }</p>
            }
            if !ui.guide.is_limited {
                <footer>
                    <button class="button slim" onclick={rewind}>{ format!("Rewind to {time}") }</button>
                    if !report.is_down {
                        <button class="button slim" onclick={on_fail_over(ui, target)}>
                            { format!("Fail back to {source}") }
                        </button>
                    }
                </footer>
            }
        </>
    }
}

/// The number of records that no table counts, and the names of their topics.
fn unmirrored(clusters: &Clusters, source: Side) -> Option<(String, String)> {
    let topics = clusters.unmirrored.iter().filter(|topic| topic.source == source);
    let records: i64 = topics.clone().map(|topic| topic.records).sum();
    let names: Vec<&str> = topics.map(|topic| &*topic.name).collect();
    (records > 0).then(|| (text::count(records, "record"), names.join(", ")))
}

fn on_fail_over(ui: &Ui, from: &str) -> Callback<MouseEvent> {
    let action = ClusterAction::FailOver { from: from.to_owned(), delay: ClusterAction::USUAL_DELAY };
    ui.on_command(Action::Cluster(action))
}
