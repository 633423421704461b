//! Parses the part of the POSIX shell language that tutorials use.
//!
//! Libraries that split shell words do not fit here: they drop the quotes, which make `$` and operators literal.

/// Pipelines that run one after the other.
pub(super) type List = Vec<Pipeline>;

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Pipeline {
    /// After `&&` or `||`: run only if the previous pipeline has succeeded, or failed.
    pub needs_success: Option<bool>,
    pub commands: Vec<Command>,
    pub is_background: bool,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Command {
    pub words: Vec<Word>,
    pub redirections: Vec<(Redirection, Word)>,
    /// For `for NAME in WORDS; do BODY; done`: the name and the body.
    pub for_loop: Option<(String, List)>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Redirection {
    InputFile,
    /// `<<` and `<<<`
    InputText,
    Output {
        stream: Stream,
        appends: bool,
    },
    /// `2>&1` and `>&2`
    Duplicate(Stream),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Stream {
    Stdout,
    Stderr,
}

/// The parts of a word. The flag is true for a quoted part.
pub(super) type Word = Vec<(Part, bool)>;

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Part {
    Text(String),
    Variable(String),
    Substitution(List),
    Arithmetic(String),
}

#[derive(Debug, PartialEq)]
pub(super) enum SyntaxError {
    /// The command continues in the next line.
    Incomplete,
    Invalid(String),
}

type Parsed<T> = Result<T, SyntaxError>;

/// Limits the recursion.
const MAX_DEPTH: u32 = 8;

pub(super) fn parse(text: &str) -> Parsed<List> {
    Parser { text: text.to_owned(), at: 0, depth: 0 }.list(None)
}

struct Parser {
    text: String,
    at: usize,
    depth: u32,
}

impl Parser {
    /// Parses up to and including `end`, or up to the end of the text.
    fn list(&mut self, end: Option<&str>) -> Parsed<List> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(SyntaxError::Invalid("the command is nested too deeply".to_owned()));
        }
        let mut list = List::new();
        let mut needs_success = None;
        loop {
            self.skip_lines();
            if needs_success.is_none()
                && end.map_or(
                    self.rest().is_empty(),
                    |end| if end == ")" { self.take(end) } else { self.take_keyword(end) },
                )
            {
                self.depth -= 1;
                return Ok(list);
            }
            let mut pipeline = Pipeline { needs_success, commands: vec![self.command()?], is_background: false };
            while !self.rest().starts_with("||") && self.take("|") {
                self.skip_lines();
                pipeline.commands.push(self.command()?);
            }
            needs_success = [("&&", true), ("||", false)]
                .into_iter()
                .find(|(operator, _)| self.take(operator))
                .map(|(_, needs)| needs);
            pipeline.is_background = needs_success.is_none() && !self.take(";") && self.take("&");
            list.push(pipeline);
        }
    }

    fn command(&mut self) -> Parsed<Command> {
        let mut command = Command::default();
        if let Some(keyword) = ["while", "until", "if", "case"].into_iter().find(|keyword| self.take_keyword(keyword)) {
            return Err(SyntaxError::Invalid(format!("this shell has no {keyword}; it has for loops, && and ||")));
        }
        if self.take_keyword("for") {
            self.for_loop(&mut command)?;
        }
        loop {
            self.skip_spaces();
            if let Some(redirection) = self.redirection()? {
                command.redirections.push(redirection);
            } else if let Some(word) = self.word()? {
                command.words.push(word);
            } else if command == Command::default() {
                return Err(self.unexpected());
            } else {
                return Ok(command);
            }
        }
    }

    fn for_loop(&mut self, command: &mut Command) -> Parsed<()> {
        self.skip_spaces();
        let name = self.take_while(is_name_character);
        self.skip_spaces();
        if name.is_empty() || !self.take_keyword("in") {
            return Err(SyntaxError::Invalid("write a loop as: for i in 1 2 3; do echo $i; done".to_owned()));
        }
        self.skip_spaces();
        while let Some(word) = self.word()? {
            command.words.push(word);
            self.skip_spaces();
        }
        self.take(";");
        self.skip_lines();
        if !self.take_keyword("do") {
            return Err(self.unexpected());
        }
        command.for_loop = Some((name, self.list(Some("done"))?));
        Ok(())
    }

    fn redirection(&mut self) -> Parsed<Option<(Redirection, Word)>> {
        let output = |stream, appends| Redirection::Output { stream, appends };
        let operators = [
            ("2>&1", Redirection::Duplicate(Stream::Stderr)),
            (">&2", Redirection::Duplicate(Stream::Stdout)),
            ("<<<", Redirection::InputText),
            ("<<", Redirection::InputText),
            ("<", Redirection::InputFile),
            ("2>>", output(Stream::Stderr, true)),
            ("2>", output(Stream::Stderr, false)),
            (">>", output(Stream::Stdout, true)),
            (">", output(Stream::Stdout, false)),
        ];
        let Some((operator, redirection)) = operators.into_iter().find(|(operator, _)| self.take(operator)) else {
            return Ok(None);
        };
        if let Redirection::Duplicate(_) = redirection {
            return Ok(Some((redirection, Word::new())));
        }
        self.skip_spaces();
        let mut word = self.word()?.ok_or_else(|| SyntaxError::Invalid(format!("a name must follow {operator}")))?;
        match operator {
            "<<" => word = self.here_document(&word)?,
            "<<<" => word.push((Part::Text("\n".to_owned()), true)),
            _ => {}
        }
        Ok(Some((redirection, word)))
    }

    /// Removes the here-document from the input, and returns its body.
    fn here_document(&mut self, delimiter: &Word) -> Parsed<Word> {
        let name: String = delimiter
            .iter()
            .filter_map(|(part, _)| if let Part::Text(text) = part { Some(text.as_str()) } else { None })
            .collect();
        let start = self.at + self.rest().find('\n').ok_or(SyntaxError::Incomplete)? + 1;
        let mut lines = self.text[start..].split_inclusive('\n');
        let body: String = lines.clone().take_while(|line| line.trim() != name).collect();
        let last = lines.find(|line| line.trim() == name).ok_or(SyntaxError::Incomplete)?.len();
        self.text.replace_range(start..start + body.len() + last, "");
        if delimiter.iter().any(|(_, is_quoted)| *is_quoted) {
            return Ok(vec![(Part::Text(body), true)]);
        }
        let mut word = Word::new();
        Parser { text: body, at: 0, depth: self.depth }.quoted(&mut word, None)?;
        Ok(word)
    }

    fn word(&mut self) -> Parsed<Option<Word>> {
        let mut word = Word::new();
        loop {
            if self.take("'") {
                word.push((Part::Text(self.take_while(|character| character != '\'')), true));
                self.next()?;
            } else if self.take("\"") {
                self.quoted(&mut word, Some('"'))?;
            } else if self.take("\\") {
                let escaped = self.escaped()?;
                word.extend((escaped != '\n').then(|| (Part::Text(escaped.to_string()), true)));
            } else if self.take("$") {
                word.push((self.expansion()?, false));
            } else {
                let text =
                    self.take_while(|character| !character.is_whitespace() && !"'\"\\$|&;<>()`".contains(character));
                if text.is_empty() {
                    return Ok(Some(word).filter(|word| !word.is_empty()));
                }
                word.push((Part::Text(text), false));
            }
        }
    }

    fn quoted(&mut self, word: &mut Word, end: Option<char>) -> Parsed<()> {
        loop {
            word.push((
                Part::Text(self.take_while(|character| Some(character) != end && !"\\$".contains(character))),
                true,
            ));
            if end.is_none() && self.rest().is_empty() {
                return Ok(());
            }
            let part = match self.next()? {
                '$' => self.expansion()?,
                '\\' => Part::Text(match self.next()? {
                    '\n' => String::new(),
                    special @ ('"' | '\\' | '$' | '`') => special.to_string(),
                    other => format!("\\{other}"),
                }),
                _ => return Ok(()),
            };
            word.push((part, true));
        }
    }

    /// What follows a `$`.
    fn expansion(&mut self) -> Parsed<Part> {
        if self.take("((") {
            let mut depth = 0;
            let end = self.rest().find(|character| {
                depth += i32::from(character == '(') - i32::from(character == ')');
                depth < 0
            });
            let text = self.rest()[..end.ok_or(SyntaxError::Incomplete)?].to_owned();
            self.at += text.len();
            return if self.take("))") { Ok(Part::Arithmetic(text)) } else { Err(self.unexpected()) };
        }
        if self.take("(") {
            return Ok(Part::Substitution(self.list(Some(")"))?));
        }
        if self.take("?") {
            return Ok(Part::Variable("?".to_owned()));
        }
        let has_braces = self.take("{");
        let name = self.take_while(is_name_character);
        if has_braces && !self.take("}") {
            return Err(SyntaxError::Invalid("only ${NAME} is supported between braces".to_owned()));
        }
        Ok(if name.is_empty() { Part::Text("$".to_owned()) } else { Part::Variable(name) })
    }

    /// The character after a backslash. If it is a line break that ends the input, the command is incomplete.
    fn escaped(&mut self) -> Parsed<char> {
        let character = self.next()?;
        if character == '\n' && self.rest().is_empty() { Err(SyntaxError::Incomplete) } else { Ok(character) }
    }

    fn unexpected(&self) -> SyntaxError {
        match self.rest().chars().next() {
            None => SyntaxError::Incomplete,
            Some(character) => SyntaxError::Invalid(format!("syntax error near {character:?}")),
        }
    }

    /// Also skips comments and line continuations.
    fn skip_spaces(&mut self) {
        while !self.take_while(|character| character.is_whitespace() && character != '\n').is_empty()
            || (self.rest() != "\\\n" && self.take("\\\n"))
        {}
        if self.take("#") {
            self.take_while(|character| character != '\n');
        }
    }

    fn skip_lines(&mut self) {
        self.skip_spaces();
        while self.take("\n") {
            self.skip_spaces();
        }
    }

    fn rest(&self) -> &str {
        &self.text[self.at..]
    }

    fn next(&mut self) -> Parsed<char> {
        let character = self.rest().chars().next().ok_or(SyntaxError::Incomplete)?;
        self.at += character.len_utf8();
        Ok(character)
    }

    fn take(&mut self, prefix: &str) -> bool {
        let is_next = self.rest().starts_with(prefix);
        self.at += if is_next { prefix.len() } else { 0 };
        is_next
    }

    fn take_keyword(&mut self, keyword: &str) -> bool {
        let is_whole =
            |after: &str| after.chars().next().is_none_or(|next| next.is_whitespace() || "|&;<>)".contains(next));
        self.rest().strip_prefix(keyword).is_some_and(is_whole) && self.take(keyword)
    }

    fn take_while(&mut self, matches: impl Fn(char) -> bool) -> String {
        let taken = self.rest().split(|character| !matches(character)).next().unwrap_or_default().to_owned();
        self.at += taken.len();
        taken
    }
}

pub(super) fn is_name_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_'
}
