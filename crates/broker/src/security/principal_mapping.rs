//! `ssl.principal.mapping.rules`, which turns the subject of a client's certificate into a user name.

use regex_lite::Regex;

/// A list of `DEFAULT` and `RULE:pattern/replacement/`, optionally followed by `L` or `U` for the case of the result.
pub(super) struct PrincipalMapping(Vec<Rule>);

enum Rule {
    /// The subject itself.
    Default,
    Replace {
        pattern: Regex,
        replacement: String,
        case: Option<char>,
    },
}

impl PrincipalMapping {
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut rules = Vec::new();
        let mut rest = text;
        loop {
            rest = rest.trim_start_matches([',', ' ']);
            if rest.is_empty() {
                return Ok(Self(rules));
            }
            let invalid = format!("ssl.principal.mapping.rules cannot have `{rest}`; write RULE:pattern/replacement/");
            rules.push(take_rule(&mut rest).ok_or(invalid)?);
        }
    }

    /// The result of the first rule that matches the whole subject.
    pub fn apply(&self, subject: &str) -> Option<String> {
        self.0.iter().find_map(|rule| {
            let Rule::Replace { pattern, replacement, case } = rule else { return Some(subject.to_owned()) };
            let groups = pattern.captures(subject)?;
            let mut name = String::new();
            let mut characters = replacement.chars();
            while let Some(character) = characters.next() {
                match character {
                    '\\' => name.extend(characters.next()),
                    '$' => {
                        let group = groups.get(characters.next()?.to_digit(10)? as usize);
                        name.push_str(group.map_or("", |group| group.as_str()));
                    }
                    _ => name.push(character),
                }
            }
            Some(match case {
                Some('L') => name.to_lowercase(),
                Some(_) => name.to_uppercase(),
                None => name,
            })
        })
    }
}

fn take_rule(rest: &mut &str) -> Option<Rule> {
    if let Some(after) = rest.strip_prefix("DEFAULT") {
        *rest = after;
        return Some(Rule::Default);
    }
    let (pattern, after) = split_at_slash(rest.strip_prefix("RULE:")?)?;
    let (replacement, after) = split_at_slash(after)?;
    let case = after.chars().next().filter(|case| matches!(case, 'L' | 'U'));
    *rest = &after[usize::from(case.is_some())..];
    let pattern = Regex::new(&format!("^(?:{})$", pattern.replace("\\/", "/"))).ok()?;
    Some(Rule::Replace { pattern, replacement: replacement.to_owned(), case })
}

/// Splits at the first slash that is not escaped.
fn split_at_slash(text: &str) -> Option<(&str, &str)> {
    let (index, _) = text.match_indices('/').find(|(index, _)| !text[..*index].ends_with('\\'))?;
    Some((&text[..index], &text[index + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_matching_rule_gives_the_name() {
        const RULES: &str = "RULE:^CN=(.*?),OU=Service.*$/$1/, RULE:^CN=(.*?),O=(.*)$/$1@$2/L,RULE:CN=a\\/b/x\\/y/U";
        for (rules, subject, name) in [
            ("DEFAULT", "CN=alice,O=Shop", Some("CN=alice,O=Shop")),
            (RULES, "CN=orders,OU=Services,O=Shop", Some("orders")),
            (RULES, "CN=Alice,O=Shop", Some("alice@shop")),
            (RULES, "CN=a/b", Some("X/Y")),
            (RULES, "CN=a/bc", None),
        ] {
            assert_eq!(PrincipalMapping::parse(rules).unwrap().apply(subject).as_deref(), name, "{subject}");
        }
        for rules in ["RULE:a/b", "RULE:(/b/", "default"] {
            assert!(PrincipalMapping::parse(rules).is_err(), "{rules}");
        }
    }
}
