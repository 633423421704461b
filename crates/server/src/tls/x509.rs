//! Reads the version and the subject of an X.509 certificate.

const VERSION_TAG: u8 = 0xa0;
const BMP_STRING_TAG: u8 = 0x1e;
/// UTF8String, PrintableString, T61String, IA5String and GeneralString.
const STRING_TAGS: [u8; 5] = [0x0c, 0x13, 0x14, 0x16, 0x1b];

/// The attribute types that have a name in RFC 2253.
const KEYWORDS: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

/// The subject in the form of RFC 2253, as Java writes it. `None` if the certificate is malformed.
pub fn subject(certificate: &[u8]) -> Option<String> {
    let fields = fields(certificate)?;
    // The serial number, the algorithm, the issuer and the validity come first.
    let subject = fields.iter().filter(|field| field.tag != VERSION_TAG).nth(4)?;
    let mut names = Vec::new();
    for name in elements(subject.content)?.iter().rev() {
        let attributes: Option<Vec<String>> = elements(name.content)?.iter().map(format_attribute).collect();
        names.push(attributes?.join("+"));
    }
    Some(names.join(","))
}

pub fn is_version_1(certificate: &[u8]) -> bool {
    fields(certificate).is_some_and(|fields| fields.first().is_some_and(|field| field.tag != VERSION_TAG))
}

/// The fields of the signed part.
fn fields(certificate: &[u8]) -> Option<Vec<Element<'_>>> {
    let certificate = elements(certificate)?.first()?.content;
    elements(elements(certificate)?.first()?.content)
}

fn format_attribute(attribute: &Element<'_>) -> Option<String> {
    let [kind, value] = &elements(attribute.content)?[..] else { return None };
    let oid = format_oid(kind.content)?;
    let keyword = KEYWORDS.iter().find(|(known, _)| *known == oid).map(|(_, keyword)| *keyword);
    let text = match keyword.and_then(|_| decode_string(value)) {
        Some(text) => escape(&text),
        None => value.encoded.iter().fold("#".to_owned(), |hex, byte| format!("{hex}{byte:02x}")),
    };
    Some(format!("{}={text}", keyword.unwrap_or(&oid)))
}

fn format_oid(bytes: &[u8]) -> Option<String> {
    let mut arcs = Vec::new();
    for digits in bytes.split_inclusive(|byte| byte & 0x80 == 0) {
        let arc =
            digits.iter().try_fold(0_u128, |arc, digit| Some(arc.checked_mul(128)? + u128::from(digit & 0x7f)))?;
        if arcs.is_empty() {
            // The first two arcs share a number.
            let first = (arc / 40).min(2);
            arcs.push(format!("{first}.{}", arc - first * 40));
        } else {
            arcs.push(arc.to_string());
        }
    }
    Some(arcs.join("."))
}

fn decode_string(value: &Element<'_>) -> Option<String> {
    if value.tag == BMP_STRING_TAG {
        let (pairs, []) = value.content.as_chunks() else { return None };
        return char::decode_utf16(pairs.iter().copied().map(u16::from_be_bytes)).map(Result::ok).collect();
    }
    str::from_utf8(value.content).ok().filter(|_| STRING_TAGS.contains(&value.tag)).map(str::to_owned)
}

fn escape(text: &str) -> String {
    let spaces = [' ', '\r'];
    let inner = text.len() - text.trim_start_matches(spaces).len()..text.trim_end_matches(spaces).len();
    let mut escaped = String::new();
    for (position, character) in text.char_indices() {
        if character == '\0' {
            escaped.push_str("\\00");
            continue;
        }
        if ",=+<>#;\"\\".contains(character) || !inner.contains(&position) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

/// A value in the encoding DER.
struct Element<'a> {
    tag: u8,
    content: &'a [u8],
    /// With the tag and the length.
    encoded: &'a [u8],
}

fn elements(mut bytes: &[u8]) -> Option<Vec<Element<'_>>> {
    let mut elements = Vec::new();
    while !bytes.is_empty() {
        let (header, length) = match *bytes.get(1..)? {
            [length @ ..=0x7f, ..] => (2, length.into()),
            [0x81, length, ..] => (3, length.into()),
            [0x82, high, low, ..] => (4, usize::from(u16::from_be_bytes([high, low]))),
            _ => return None,
        };
        let (encoded, rest) = bytes.split_at_checked(header + length)?;
        elements.push(Element { tag: encoded[0], content: &encoded[header..], encoded });
        bytes = rest;
    }
    Some(elements)
}

#[cfg(test)]
mod tests {
    use rcgen::DnType::{CommonName, CountryName, CustomDnType, OrganizationName};
    use rcgen::{CertificateParams, DistinguishedName, DnType, DnValue, KeyPair};

    use super::*;

    fn certificate(attributes: Vec<(DnType, DnValue)>) -> Vec<u8> {
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        for (kind, value) in attributes {
            params.distinguished_name.push(kind, value);
        }
        params.self_signed(&KeyPair::generate().unwrap()).unwrap().der().to_vec()
    }

    #[test]
    fn a_subject_has_the_form_of_rfc_2253() {
        let email = (CustomDnType(vec![1, 2, 840, 113_549, 1, 9, 1]), DnValue::Ia5String("a@b".try_into().unwrap()));
        let domain = (CustomDnType(vec![0, 9, 2342, 19_200_300, 100, 1, 25]), "org".into());
        let cases = [
            (vec![(CountryName, "DE".into()), (OrganizationName, "Ä".into()), domain], "DC=org,O=Ä,C=DE"),
            (vec![(CommonName, "a,CN=admin".into())], r"CN=a\,CN\=admin"),
            (vec![(CommonName, " a b\0 ".into())], r"CN=\ a b\00\ "),
            (vec![(CommonName, DnValue::BmpString("Zoë".try_into().unwrap()))], "CN=Zoë"),
            (vec![(CommonName, "a".into()), email], "1.2.840.113549.1.9.1=#1603614062,CN=a"),
        ];
        for (attributes, expected) in cases {
            assert_eq!(subject(&certificate(attributes)).as_deref(), Some(expected));
        }
    }

    #[test]
    fn a_truncated_certificate_has_no_subject() {
        let certificate = certificate(vec![(CommonName, "a".into())]);
        assert!((0..certificate.len()).all(|length| subject(&certificate[..length]).is_none()));
    }
}
