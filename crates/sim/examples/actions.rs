//! Prints docs/reference/actions.md, or with the argument `typescript` packages/npm/src/generated/actions.ts.

#![allow(clippy::disallowed_macros)] // The example prints.

use shore_sim::Rule;
use shore_sim::reference::{FieldInfo, actions};
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;

const GENERATED: &str = "Generated from `crates/sim/src/action` by `cargo xtask docs`; do not edit.";

const INTRODUCTION: &str = "\
An action is one line of text. These places take it:

- `shore.act(line)` in the npm package. `shore.actions` has a typed method for each action, which waits until it is done.
- The standard input of `shore serve --actions -` and `npx kafka-shore --actions -`.
- `POST /actions` on the port of `--http`. The response comes when the action is done.
- Lessons and shared links.

Fields in bold are required. Durations end in `s`, `ms` or `us`; in JavaScript they are milliseconds. Actions on clients
apply to simulated ones. Those on the clock and on terminals are for the page.

A *rule* (`fail-request` to `close-connection`) hits the requests of clients that match all of `api`, `topic`, `partition`,
`group`, `client` and `node`. It lets `skip` requests pass, hits each further one with the probability `chance`, and ends after
`times` hits: a number or `forever`. The default is one hit, or with `chance` no limit. `GET /rules` lists the hits.
`client` is a client id, or the name of a simulated client. `client:NAME` matches only a name.
`fail-http` and `delay-http` are rules for the requests to a `service`, such as `schema-registry`. `path` is a prefix.
";

fn main() {
    if std::env::args().nth(1).is_some() { print_typescript() } else { print_markdown() }
}

fn print_markdown() {
    let apis: Vec<&str> = ApiKey::ALL.iter().filter(|api| Rule::supports_errors(**api)).map(|api| api.name()).collect();
    println!("# Actions\n\n{GENERATED}\n\n{INTRODUCTION}\n`fail-request` works with {}.\n", apis.join(", "));
    println!("| action | method | | fields | example |\n|---|---|---|---|---|");
    for action in actions() {
        let name = |field: &FieldInfo| match field {
            FieldInfo { is_required: true, name, .. } => format!("**{name}**"),
            FieldInfo { kind: "map", name, .. } => format!("{name}.KEY"),
            FieldInfo { name, .. } => (*name).to_owned(),
        };
        let fields = action.fields.iter().map(name).collect::<Vec<_>>().join(", ");
        let verb = action.verb;
        let method = camel_case(action.verb);
        println!("| `{verb}` | `{method}` | {} | {fields} | `{}` |", action.about, action.example);
    }
}

fn print_typescript() {
    println!(
        "// {GENERATED}\n\n/** A method for each action. It resolves when the action is done. Durations are milliseconds. */"
    );
    println!("export interface Actions {{");
    for action in actions() {
        let field = |field: &FieldInfo| {
            let mark = if field.is_required { "" } else { "?" };
            let list = if field.is_list { "[]" } else { "" };
            format!("{}{mark}: {}{list}", camel_case(field.name), typescript_type(field.kind))
        };
        let mark = if action.fields.iter().any(|field| field.is_required) { "" } else { "?" };
        let parameter = match action.fields.iter().map(field).collect::<Vec<_>>().join("; ") {
            fields if fields.is_empty() => fields,
            fields => format!("fields{mark}: {{ {fields} }}"),
        };
        println!("  /** {} */\n  {}({parameter}): Promise<void>;", action.about, camel_case(action.verb));
    }
    println!(
        "}}\n\n/** @internal */\nexport const ACTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {{"
    );
    for action in actions() {
        let field = |field: &FieldInfo| {
            format!("{}: '{}{}'", camel_case(field.name), field.kind, if field.is_list { " list" } else { "" })
        };
        println!(
            "  {}: {{ {} }},",
            camel_case(action.verb),
            action.fields.iter().map(field).collect::<Vec<_>>().join(", ")
        );
    }
    println!("}};");
    print_names("API_NAMES", "ApiName", ApiKey::ALL.iter().map(|api| api.name()).collect());
    let errors = ErrorCode::ALL.iter().filter(|error| error.is_error());
    print_names("ERROR_NAMES", "ErrorName", errors.map(|error| error.name()).collect());
}

fn print_names(constant: &str, type_name: &str, names: Vec<&str>) {
    println!("\nexport const {constant} = [");
    for chunk in names.chunks(4) {
        println!("  '{}',", chunk.join("', '"));
    }
    println!("] as const;\nexport type {type_name} = (typeof {constant})[number];");
}

fn typescript_type(kind: &str) -> &'static str {
    match kind {
        "text" => "string",
        "number" | "duration" | "count" => "number",
        "boolean" => "boolean",
        "interval" => "number | 'off'",
        "percent" => "`${number}%`",
        "node or client" => "number | string",
        "map" => "Readonly<Record<string, string | number | boolean>>",
        "api" => "ApiName",
        "error" => "ErrorName",
        _ => panic!("the kind {kind} has no type"),
    }
}

fn camel_case(name: &str) -> String {
    let capitalize = |word: &str| word[..1].to_uppercase() + &word[1..];
    name.split('-').take(1).map(str::to_owned).chain(name.split('-').skip(1).map(capitalize)).collect()
}
