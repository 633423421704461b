//! Command lines in the style of Unix programs: `-sX POST`, `-XPOST` and `--request=POST`.

/// Yields each option, with its dashes, and each operand.
pub(super) struct Flags<'a> {
    words: std::slice::Iter<'a, &'a str>,
    /// The unread characters of a word like `-sXPOST`.
    letters: &'a str,
    /// The value in a word like `--request=POST`.
    attached_value: Option<&'a str>,
}

impl<'a> Flags<'a> {
    pub fn new(arguments: &'a [&'a str]) -> Self {
        Self { words: arguments.iter(), letters: "", attached_value: None }
    }

    /// Takes the value of the option that was yielded last.
    pub(crate) fn value(&mut self, option: &str) -> Result<&'a str, String> {
        if !self.letters.is_empty() {
            return Ok(core::mem::take(&mut self.letters));
        }
        self.attached_value
            .take()
            .or_else(|| self.words.next().copied())
            .ok_or_else(|| format!("{option} needs a value"))
    }
}

impl Iterator for Flags<'_> {
    type Item = String;

    fn next(&mut self) -> Option<String> {
        self.attached_value = None;
        if self.letters.is_empty() {
            let word = *self.words.next()?;
            if let Some((option, value)) = word.split_once('=').filter(|_| word.starts_with("--")) {
                self.attached_value = Some(value);
                return Some(option.to_owned());
            }
            match word.strip_prefix('-') {
                Some(letters) if letters.starts_with(|first| first != '-') => self.letters = letters,
                _ => return Some(word.to_owned()),
            }
        }
        let mut letters = self.letters.chars();
        let option = format!("-{}", letters.next()?);
        self.letters = letters.as_str();
        Some(option)
    }
}
