//! `psql`, the client of the model database.

use shore_app::external::External;
use shore_app::external::database::{Database, Datum, Outcome, Session, SqlError, Table, split_statement};
use shore_base::WallTime;

use super::commands::Launch;
use super::flags::Flags;
use crate::process::{Files, Io, Job};

const MAX_STATEMENT_BYTES: usize = 256 << 10;
const GREETING: &str = "This database is a small model of PostgreSQL. End a statement with ; and quit with \\q";

#[derive(Clone, Default)]
struct Psql {
    session: Session,
    /// The beginning of a statement.
    unfinished: String,
    /// The statements come from options, and the first error ends them.
    is_script: bool,
    has_started: bool,
    status: Option<u8>,
}

pub(super) fn launch(arguments: &[&str], files: &dyn Files) -> Result<Launch, String> {
    let mut script = None::<String>;
    let mut flags = Flags::new(arguments);
    while let Some(option) = flags.next() {
        let mut value = || flags.value(&option);
        let statements = match &*option {
            "-c" | "--command" => value()?.to_owned(),
            "-f" | "--file" => {
                let path = value()?;
                String::from_utf8_lossy(&files.read(path).map_err(|reason| format!("{path}: {reason}"))?).into_owned()
            }
            // Every address, user and name leads to the one database.
            "-h" | "--host" | "-p" | "--port" | "-U" | "--username" | "-d" | "--dbname" => {
                value()?;
                continue;
            }
            // The database needs no password.
            "-W" | "-w" => continue,
            _ if option.starts_with('-') => {
                return Err(format!("{option} is not supported here; the options are -c, -f, -h, -p, -U and -d"));
            }
            _ => continue,
        };
        *script.get_or_insert_default() += &format!("{statements}\n;\n");
    }
    Ok(Launch::Job(Box::new(Psql { is_script: script.is_some(), ..Psql::default() }), script.map(Into::into)))
}

impl Job for Psql {
    fn use_external(&mut self, io: &mut Io, external: &mut External) {
        let database = &mut external.stores.database;
        let has_prompt = io.environment.is_interactive && !self.is_script;
        if !core::mem::replace(&mut self.has_started, true) && has_prompt {
            io.print(GREETING);
            io.write(self.prompt());
        }
        while self.status.is_none()
            && let Some(line) = io.read_line()
        {
            self.read_line(&String::from_utf8_lossy(&line), io, database);
            if has_prompt && self.status.is_none() {
                io.write(self.prompt());
            }
        }
        if self.status.is_none() && io.is_at_end_of_input() {
            let statement = core::mem::take(&mut self.unfinished);
            self.execute(&statement, io, database);
            self.status.get_or_insert(0);
        }
    }

    fn run(&mut self, _io: &mut Io) -> Option<u8> {
        self.status
    }

    fn reads_input(&self) -> bool {
        true
    }
}

impl Psql {
    fn read_line(&mut self, line: &str, io: &mut Io, database: &mut Database) {
        let words: Vec<&str> = line.trim_end().trim_end_matches(';').split_whitespace().collect();
        match words[..] {
            ["\\q" | "quit" | "exit"] => self.status = Some(0),
            ["\\dt" | "\\d"] => self.report(Ok(list_tables(database, "*")), io),
            ["\\dt", pattern] if let Some(schema) = pattern.strip_suffix(".*") => {
                self.report(Ok(list_tables(database, schema)), io)
            }
            ["\\c" | "\\connect", ..] => io.print("In this model, every name leads to the same database."),
            ["\\d", table] => self.report(self.session.find_table(database, table).map(describe_table), io),
            [command, ..] if command.starts_with('\\') => {
                self.report(
                    Err(format!("invalid command {command}; this psql has \\dt, \\d TABLE and \\q").into()),
                    io,
                );
            }
            _ if self.unfinished.len() + line.len() > MAX_STATEMENT_BYTES => {
                io.print_error("psql: a statement can have at most 256 KiB here");
                self.status = Some(1);
            }
            _ => {
                let text = format!("{}{line}\n", self.unfinished);
                let mut rest = text.as_str();
                while line.contains(';')
                    && self.status.is_none()
                    && let Some((statement, after)) = split_statement(rest)
                {
                    self.execute(statement, io, database);
                    rest = after;
                }
                self.unfinished = rest.trim_start().to_owned();
            }
        }
    }

    fn execute(&mut self, statement: &str, io: &mut Io, database: &mut Database) {
        let result = self.session.execute(database, statement, WallTime::from_millis(io.wall_millis()));
        self.report(result, io);
    }

    fn report(&mut self, result: Result<Outcome, SqlError>, io: &mut Io) {
        match result {
            Ok(outcome) => io.write(outcome.to_string()),
            Err(message) => {
                io.print_error(&format!("ERROR:  {message}"));
                self.status = self.is_script.then_some(1);
            }
        }
    }

    fn prompt(&self) -> String {
        let continuation = if self.unfinished.is_empty() { '=' } else { '-' };
        let transaction = match (self.session.is_aborted(), self.session.is_in_transaction()) {
            (true, _) => "!",
            (_, true) => "*",
            _ => "",
        };
        format!("postgres{continuation}{transaction}# ")
    }
}

fn list_tables(database: &Database, wanted_schema: &str) -> Outcome {
    let names = database.tables().map(|table| table.definition.split_name());
    let names = names.filter(|(schema, _)| ["*", schema].contains(&wanted_schema));
    let rows = names.map(|(schema, name)| text_row([schema, name, "table"]));
    Outcome::Rows(["Schema", "Name", "Type"].map(str::to_owned).into(), rows.collect())
}

fn describe_table(table: &Table) -> Outcome {
    let table = &table.definition;
    let rows = table.columns.iter().map(|column| {
        let nullable = if column.is_required { "not null" } else { "" };
        let key = if table.primary_key.contains(&column.name) { "primary key" } else { "" };
        text_row([&column.name, &column.kind.to_string(), nullable, key])
    });
    Outcome::Rows(["Column", "Type", "Nullable", "Key"].map(str::to_owned).into(), rows.collect())
}

fn text_row<const N: usize>(texts: [&str; N]) -> Vec<Datum> {
    texts.map(|text| Datum::Text(text.into())).into()
}
