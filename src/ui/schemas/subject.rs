//! A subject: its level, its versions, their differences, and its last rejected change.

use shore_page_model::state::Dialog;
use shore_registry::COMPATIBILITY_LEVELS;
use shore_sim::{Action, RegistryAction};
use shore_view::message::{DiffLine, RejectedChange, SubjectDetails, Verdict, VersionSummary};
use shore_view::text;
use web_sys::HtmlSelectElement;
use yew::prelude::*;

use super::on_choose;
use crate::ui::context::Ui;
use crate::ui::elements::slim_button;
use crate::ui::icons::{self, icon};

pub fn details(ui: &Ui, subject: &SubjectDetails) -> Html {
    let on_new_version = ui.on_open(Dialog::NewSchema(subject.latest.clone()));
    html! {
        <>
            <header>
                <h2>{ &subject.latest.subject }</h2>
                <span class="tag">{ subject.latest.format.label() }</span>
                { level_choice(ui, subject) }
                <button class="button" onclick={on_new_version}>{ "New version" }</button>
            </header>
            <div class="evolution">
                <div>
                    <div class="versions tiles" role="group" aria-label="Versions">
                        { for subject.versions.iter().map(|version| version_button(version, subject)) }
                    </div>
                    { comparison(subject) }
                </div>
                { subject.rejection.as_ref().map(|change| rejection(ui, change)) }
            </div>
        </>
    }
}

fn level_choice(ui: &Ui, subject: &SubjectDetails) -> Html {
    let current = &subject.compatibility;
    let onchange = {
        let ui = ui.clone();
        let name = subject.latest.subject.clone();
        let current = current.clone();
        Callback::from(move |event: Event| {
            let select: HtmlSelectElement = event.target_unchecked_into();
            let level = select.value();
            // The menu changes when the registry has stored the level.
            select.set_value(&current);
            ui.command(Action::Registry(RegistryAction::SetCompatibility { subject: name.clone(), level }));
        })
    };
    // Browsers ignore `selected` on an option that the visitor has chosen before, so each level gets new elements.
    let option = |level: &'static str| {
        html! { <option key={format!("{current} {level}")} selected={level == current}>{ level }</option> }
    };
    html! {
        <div class="compatibility small">
            <label data-anchor="figure:compatibility">
                { "Compatibility" }<select {onchange}>{ for COMPATIBILITY_LEVELS.map(option) }</select>
            </label>
            <span class="muted">{ explain_level(current) }</span>
        </div>
    }
}

fn explain_level(level: &str) -> &'static str {
    match level {
        "BACKWARD" => "A new version must read data of the latest one",
        "BACKWARD_TRANSITIVE" => "A new version must read data of all earlier ones",
        "FORWARD" => "The latest version must read data of a new one",
        "FORWARD_TRANSITIVE" => "All versions must read data of a new one",
        "FULL" => "A new version and the latest one must read each other's data",
        "FULL_TRANSITIVE" => "A new version and all earlier ones must read each other's data",
        _ => "The registry accepts any change",
    }
}

fn version_button(version: &VersionSummary, subject: &SubjectDetails) -> Html {
    let is_latest = subject.versions.last() == Some(version);
    let onclick = on_choose(&subject.latest.subject, (!is_latest).then_some(version.number));
    html! {
        <button class="card" aria-pressed={(version.number == subject.selected_version).to_string()} {onclick}>
            <b>{ format!("Version {} ", version.number) }</b>
            <small>{ format!("schema id {}", version.id) }</small>
            <span>{ &version.change }</span>
        </button>
    }
}

fn comparison(subject: &SubjectDetails) -> Html {
    let title = match subject.previous_version {
        Some(previous) => format!("From version {previous} to version {}", subject.selected_version),
        None => format!("Version {}", subject.selected_version),
    };
    let verdict = |Verdict { direction, conflict }: &Verdict| {
        let (class, path, prefix) = match conflict {
            None => ("compatible", icons::CHECK, ""),
            Some(_) => ("incompatible", icons::CLOSE, "not "),
        };
        html! { <span {class}>{ icon(path) }{ format!("{prefix}{direction} compatible") }</span> }
    };
    let conflicts = subject.verdicts.iter().filter_map(|verdict| verdict.conflict.as_ref());
    html! {
        <section class="card schema-card wraps" data-anchor="figure:difference">
            <header><h3>{ title }</h3><p>{ for subject.verdicts.iter().map(verdict) }</p></header>
            { diff(&subject.diff) }
            <>{ for conflicts.map(|conflict| html! { <p class="conflict">{ conflict }</p> }) }</>
        </section>
    }
}

fn rejection(ui: &Ui, change: &RejectedChange) -> Html {
    let time = text::clock_in_tenths(change.at_micros);
    html! {
        <section class="card schema-card rejected-change wraps" aria-label="Rejected change"
            data-anchor="figure:rejection">
            <header><h3>{ "Rejected change" }</h3><p class="tag tone-bad">{ "not compatible" }</p></header>
            <div>
                <h4>{ format!("At {time}, a client proposed a successor of version {}", change.base_version) }</h4>
                { diff(&change.changed_lines) }
                <h4>{ "The registry responded with HTTP 409" }</h4>
                <>{ for change.reasons.iter().map(|reason| html! { <p>{ reason }</p> }) }</>
                <p>{ slim_button("Edit and try again", ui.on_open(Dialog::NewSchema(change.draft.clone()))) }</p>
            </div>
        </section>
    }
}

fn diff(lines: &[DiffLine]) -> Html {
    let line = |line: &DiffLine| match line {
        DiffLine::Kept(text) => html! { <span>{ text }</span> },
        DiffLine::Removed(text) => html! { <del>{ text }</del> },
        DiffLine::Added(text) => html! { <ins>{ text }</ins> },
    };
    html! { <div class="schema-diff">{ for lines.iter().map(line) }</div> }
}
