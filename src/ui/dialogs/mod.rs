//! Dialogs.

mod brokers;
mod clients;
mod cluster_settings;
mod clusters;
mod configs;
mod connect;
mod examples;
pub mod frame;
mod help;
mod offsets;
mod records;
mod schemas;
mod security;
mod share;
mod share_group;
mod streams;
mod topics;
mod until;

use std::rc::Rc;

use shore_base::Duration;
use shore_page_model::protocol::Command;
use shore_page_model::state::{App, Dialog, Question, SentCommand};
use shore_sim::{Action, AdminAction};
use shore_view::message::Config;
use yew::prelude::*;

use self::brokers::ZoneLatency;
use self::clients::{
    AddConsumer, AddProcessor, AddProducer, ClientSettings, ExistingGroup, GroupSettings, locked_fields,
};
use self::frame::Confirm;
use self::help::Help;
use self::records::{DeleteRecords, EditRecord, Export, Import, Resend, SendRecord};
use self::security::IsSecured;
use self::share::ShareDialog;
use self::share_group::ShareGroupConfigs;
use self::topics::{AddPartitions, EditConfigs, NewTopic, Reassign};
use self::until::RunUntil;
use super::compare::menu::NameDialog;
use super::compare::report::share_dialog;
use super::compare::step::StepDialog;
use super::context::Ui;
use super::projects;
use super::projects::dialogs::{AllProjects, RenameProject};
use super::projects::import::ImportDialog;

pub use self::clients::setting_rows;
pub use self::examples::on_open_example;
pub use self::frame::{Form, Frame, Input, OnSubmit};
pub use self::share::{CopyButton, CopyField};

/// The command that the open dialog has sent, and whether the cluster is paused. A paused cluster does not respond.
#[derive(Clone, Debug, Default, PartialEq)]
struct Pending {
    command: Option<SentCommand>,
    paused: bool,
}

/// The configs of a topic, once the worker has sent them.
type LoadedConfigs = Option<Rc<Vec<Config>>>;

pub fn dialogs(ui: &Ui, app: &App) -> Html {
    let Some(dialog) = &app.dialog else { return Html::default() };
    let presets: Rc<[Action]> = app.presets().map(|action| without_taken_name(action, app)).collect();
    let pending = Pending { command: app.command.clone(), paused: app.screen.clock.paused };
    html! {
        <ContextProvider<Pending> context={pending}>
            <ContextProvider<Rc<[Action]>> context={presets}>
                <ContextProvider<IsSecured> context={IsSecured(app.screen.is_secured)}>
                    { content(ui, dialog, app) }
                </ContextProvider<IsSecured>>
            </ContextProvider<Rc<[Action]>>>
        </ContextProvider<Pending>>
    }
}

fn content(ui: &Ui, dialog: &Dialog, app: &App) -> Html {
    let topics: Vec<Rc<str>> =
        app.screen.topics.iter().filter(|topic| !topic.internal).map(|topic| topic.name.clone()).collect();
    let writable = || app.screen.topics.iter().filter(|topic| !topic.internal).cloned().collect::<Vec<_>>();
    let is_paused = app.screen.clock.paused;
    let has_kafka_timeouts = app.screen.timing.has_kafka_timeouts;
    let now = Duration::from_micros(app.screen.clock.now_micros);
    let find_group = |id: &Rc<str>| app.screen.groups.iter().find(|group| group.id == *id);
    match dialog {
        Dialog::NewProducer | Dialog::NewConsumer | Dialog::NewProcessor | Dialog::Send { .. } if topics.is_empty() => {
            html! { <TopicNeeded title="No topics yet" text="Create a topic first." /> }
        }
        Dialog::NewProcessor if topics.len() == 1 => {
            html! {
                <TopicNeeded title="A second topic is needed"
                    text="A processor reads one topic and writes to another. Create the other one first." />
            }
        }
        Dialog::NewTopic => {
            html! { <NewTopic brokers={app.screen.brokers().count()} /> }
        }
        Dialog::AlterConfigs { topic } => html! { <EditConfigs topic={topic.clone()} /> },
        Dialog::CreatePartitions { topic } => {
            let current = app.screen.topic(topic).map_or(0, |topic| topic.partitions.len() as i32);
            html! { <AddPartitions topic={topic.clone()} {current} /> }
        }
        Dialog::DeleteRecords { topic, partition, offset } => delete_records(app, topic, *partition, *offset),
        Dialog::Reassign { topic, partition } => reassign(app, topic, *partition),
        Dialog::NewSchema(draft) => schemas::new_schema(draft),
        Dialog::NewAcl => html! { <security::NewAcl /> },
        Dialog::NewUser => html! { <security::NewUser /> },
        Dialog::NewQuota => html! { <security::NewQuota /> },
        Dialog::Connector(None) => {
            let [tables, taken_names] = ["table:", "connector:"].map(|prefix| app.flow.node_names(prefix));
            html! { <connect::NewConnector {topics} {tables} {taken_names} /> }
        }
        Dialog::Connector(Some(connector)) => html! { <connect::EditConnector connector={connector.clone()} /> },
        Dialog::DeleteConnector(name) => connect::confirm_deletion(name),
        Dialog::Sql => html! { <connect::RunSql has_tables={!app.flow.node_names("table:").is_empty()} /> },
        Dialog::InsertRow(table) => connect::insert_row(table),
        Dialog::NewProducer => html! { <AddProducer {topics} {now} /> },
        Dialog::NewConsumer => {
            let groups: Vec<_> = app.screen.groups.iter().map(|group| ExistingGroup::of(group, app)).collect();
            html! { <AddConsumer {topics} {groups} {has_kafka_timeouts} /> }
        }
        Dialog::NewProcessor => html! { <AddProcessor {topics} {has_kafka_timeouts} /> },
        Dialog::ClientSettings { name } => match app.screen.client(name) {
            Some(client) => html! { <ClientSettings locked={locked_fields(&client, app)} {client} {now} /> },
            None => Html::default(),
        },
        Dialog::GroupSettings { group } => {
            let members = find_group(group).map(|group| app.screen.consumers_of(group));
            html! { <GroupSettings members={members.unwrap_or_default()} /> }
        }
        Dialog::ResetOffsets { group, skipped } => offsets::dialog(&app.screen, group, skipped.clone()),
        Dialog::ShareGroupConfigs { group } => {
            let current = find_group(group).and_then(|group| group.share_partitions.first().cloned());
            html! { if let Some(current) = current { <ShareGroupConfigs group={group.clone()} {current} /> } }
        }
        Dialog::Send { topic } => html! { <SendRecord topics={writable()} topic={topic.clone()} /> },
        Dialog::EditRecord(set) => {
            html! { <EditRecord topics={writable()} records={set.clone()} formats={app.formats.of(&set.topic)} /> }
        }
        Dialog::Resend(set) => {
            let resent = app.resent_of(&set.topic);
            html! { <Resend topics={writable()} records={set.clone()} {resent} {is_paused} /> }
        }
        Dialog::ExportRecords(set) => html! { <Export records={set.clone()} /> },
        Dialog::ImportRecords { topic } => {
            html! { if let Some(topic) = app.screen.topic(topic).cloned() { <Import {topic} {is_paused} /> } }
        }
        Dialog::StackTrace(trace) => records::stack_trace(trace),
        Dialog::DeleteTopic { topic } => confirm_topic_deletion(app, topic),
        Dialog::Confirm(question) => ask(question),
        Dialog::NewFault => match &app.screen.live {
            Some(live) => super::live::faults::dialog(ui, &app.screen, live),
            None => Html::default(),
        },
        Dialog::ClusterSettings => cluster_settings::dialog(&app.screen),
        Dialog::ZoneLatency => html! { <ZoneLatency zones={app.screen.zones.clone()} /> },
        Dialog::AddCluster => clusters::add_cluster(),
        Dialog::ClusterLink => app.screen.clusters.as_ref().map(|both| clusters::link(both.link)).unwrap_or_default(),
        Dialog::MirrorMaker => mirror_maker(app),
        Dialog::StreamsConfigs { application } => streams::configs(application, &app.flow),
        Dialog::RollingRestart => brokers::rolling_restart(),
        Dialog::RunUntil => html! { <RunUntil choices={until::choices(&app.screen)} /> },
        Dialog::Share => html! { <ShareDialog /> },
        Dialog::ShareRun(run) => html! { <ShareDialog run={*run} /> },
        Dialog::Examples => examples::gallery(ui, projects::can_create(app)),
        Dialog::Projects => html! { <AllProjects storage={app.screen.storage.clone()} /> },
        Dialog::RenameProject => html! { <RenameProject /> },
        Dialog::Import => html! { <ImportDialog /> },
        Dialog::Step(_) | Dialog::NameComparison(_) | Dialog::ShareComparison => comparison_dialog(dialog, app),
        Dialog::Code(name) => super::code::dialog(app, name.as_deref()),
        Dialog::Help => html! { <Help /> },
    }
}

fn comparison_dialog(dialog: &Dialog, app: &App) -> Html {
    let Some(entry) = app.compare.current() else { return Html::default() };
    let comparison = entry.comparison.clone();
    match dialog {
        Dialog::Step(choice) => html! { <StepDialog {comparison} choice={*choice} /> },
        Dialog::NameComparison(variant) => html! { <NameDialog {comparison} variant={*variant} /> },
        // Before the first run there are no results, and the link has the comparison as it is being edited.
        _ => share_dialog(entry.played.as_ref().unwrap_or(&comparison)),
    }
}

fn mirror_maker(app: &App) -> Html {
    let Some(clusters) = app.screen.clusters.clone() else { return Html::default() };
    html! { <clusters::MirrorMaker {clusters} /> }
}

fn delete_records(app: &App, topic: &Rc<str>, partition: i32, offset: i64) -> Html {
    let Some(partition) = app.screen.partition(topic, partition).cloned() else { return Html::default() };
    html! { <DeleteRecords topic={topic.clone()} {partition} {offset} /> }
}

fn reassign(app: &App, topic: &Rc<str>, partition: i32) -> Html {
    let replicas = app.screen.partition(topic, partition).into_iter().flat_map(|partition| &partition.replicas);
    let replicas: Vec<i32> = replicas.map(|replica| replica.broker).collect();
    let brokers: Vec<_> = app.screen.brokers().map(|broker| (broker.id, broker.zone.clone())).collect();
    html! { <Reassign topic={topic.clone()} {partition} {replicas} {brokers} /> }
}

fn confirm_topic_deletion(app: &App, topic: &str) -> Html {
    let cluster = app.screen.clusters.as_ref().map(|both| format!(" in {}", both.site(both.shown).name));
    let title = format!("Delete topic {topic}{}?", cluster.unwrap_or_default());
    let text = "This deletes all its records. If a producer still sends to this topic, the broker creates it again.";
    let command = Command::from(Action::Admin(AdminAction::DeleteTopic { name: topic.to_owned() }));
    html! { <Confirm {title} {text} action="Delete" {command} /> }
}

fn ask(question: &Question) -> Html {
    let on_confirm = question.on_confirm.clone();
    let onconfirm = Callback::from(move |()| on_confirm());
    html! {
        <Frame title={question.title} action={question.action} danger=true {onconfirm}><p>{ question.text }</p></Frame>
    }
}

/// The first preset of the lesson that `pick` accepts. A dialog opens with its values.
#[hook]
fn use_preset<T: 'static>(pick: impl Fn(&Action) -> Option<T>) -> Rc<Option<T>> {
    let presets: Option<Rc<[Action]>> = use_context();
    use_memo((), |()| presets?.iter().find_map(pick))
}

/// Clears the name of a new client if that name is taken. A client without a name gets an unused one.
fn without_taken_name(mut action: Action, app: &App) -> Action {
    if let Action::Add(client) = &mut action
        && app.screen.client(client.name()).is_some()
    {
        client.set_name(String::new());
    }
    action
}

#[derive(PartialEq, Properties)]
struct TopicNeededProps {
    title: AttrValue,
    text: AttrValue,
}

/// Opens instead of a dialog that needs a topic which does not exist.
#[component]
fn TopicNeeded(props: &TopicNeededProps) -> Html {
    html! {
        <Frame title={props.title.clone()} action="New topic" next={Dialog::NewTopic}>
            <p>{ props.text.clone() }</p>
        </Frame>
    }
}
