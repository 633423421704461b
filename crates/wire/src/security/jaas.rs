//! The value of `sasl.jaas.config`: a login module with its options.

use super::Password;

/// A value such as `org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct JaasConfig {
    /// Any value can be a password.
    pub options: Vec<(String, Password)>,
}

shore_base::message_error! {
    /// Why a JAAS config cannot be read. It never quotes the config, which contains passwords.
    pub struct JaasError;
}

impl JaasConfig {
    pub fn parse(text: &str) -> Result<Self, JaasError> {
        let mut rest = text;
        take_word(&mut rest).ok_or("Login module not specified in JAAS config")?;
        let flag = take_word(&mut rest).ok_or("Login module control flag not specified in JAAS config")?;
        if !["required", "requisite", "sufficient", "optional"].iter().any(|known| known.eq_ignore_ascii_case(&flag)) {
            return Err("Invalid login module control flag in JAAS config; write `required` after the class".into());
        }
        let mut options = Vec::new();
        while !take_symbol(&mut rest, ';') {
            let name = take_word(&mut rest).ok_or("JAAS config entry not terminated by semi-colon")?;
            let value = take_symbol(&mut rest, '=').then(|| take_word(&mut rest)).flatten();
            let value = value.ok_or("An option in JAAS config has no value; write name=\"value\"")?;
            options.push((name, Password::new(&value)));
        }
        if !rest.trim().is_empty() {
            return Err("JAAS config property contains several login modules, should be 1 module".into());
        }
        Ok(Self { options })
    }

    /// The value of an option. If the option is repeated, the last value counts.
    pub fn option(&self, name: &str) -> Option<&Password> {
        self.options.iter().rev().find(|(option, _)| option == name).map(|(_, value)| value)
    }
}

/// Writes the value of an option.
pub fn quote(value: &str) -> String {
    format!("\"{}\"", value.replace('\\', "\\\\").replace('"', "\\\""))
}

fn take_symbol(rest: &mut &str, symbol: char) -> bool {
    let Some(after) = rest.trim_start().strip_prefix(symbol) else { return false };
    *rest = after;
    true
}

/// Takes a bare word, or a string in single or double quotes.
fn take_word(rest: &mut &str) -> Option<String> {
    let text = rest.trim_start();
    let mut characters = text.chars();
    let Some(quote @ ('"' | '\'')) = characters.next() else {
        let end = text.find(|c: char| c.is_whitespace() || matches!(c, '=' | ';')).unwrap_or(text.len());
        *rest = &text[end..];
        return (end > 0).then(|| text[..end].to_owned());
    };
    let mut word = String::new();
    loop {
        match characters.next()? {
            '\\' => word.push(characters.next()?),
            character if character == quote => break,
            character => word.push(character),
        }
    }
    *rest = characters.as_str();
    Some(word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_are_read_and_errors_do_not_quote_them() {
        for (text, expected) in [
            (r#"a.Plain required username="al ice" password='s"x';"#, Ok(r#"s"x"#)),
            (r#"a.Plain  REQUIRED password = "a\"b\\;" ;"#, Ok(r#"a"b\;"#)),
            ("a.Plain required password=secret;", Ok("secret")),
            ("", Err("Login module not specified")),
            (r#"a.Plain password="secret";"#, Err("Invalid login module control flag")),
            (r#"a.Plain required password="secret""#, Err("not terminated by semi-colon")),
            (r#"a.Plain required password="secret;"#, Err("has no value")),
            ("a.Plain required password=my secret;", Err("has no value")),
            ("a.Plain required; b.Plain required;", Err("several login modules")),
        ] {
            match (JaasConfig::parse(text), expected) {
                (Ok(config), Ok(password)) => assert_eq!(config.option("password").unwrap().expose(), password),
                (Err(error), Err(part)) => assert!(error.0.contains(part) && !error.0.contains("secret"), "{error}"),
                (found, _) => panic!("{text}: {found:?}"),
            }
        }
    }
}
