//! Validates the JSON Web Tokens of OAUTHBEARER, like Kafka's validator for unsigned tokens.

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use serde_json::Value;
use shore_base::{Duration, WallTime};
use shore_wire::security::jaas::JaasConfig;

use crate::config::SKIP_SIGNATURE_CHECK;

/// A session lasts at most this long, whatever its token says. It keeps the time of the expiry in range.
const MAX_LIFETIME_MS: i64 = 1 << 42;

/// Which tokens a listener accepts.
#[derive(Clone, Debug)]
pub(super) struct TokenRules {
    skips_signature_check: bool,
    subject_claim: String,
    scope_claim: String,
    required_scopes: String,
    clock_skew_ms: i64,
}

pub(super) struct Token {
    pub subject: String,
    pub lifetime: Duration,
}

pub(super) struct TokenError {
    /// The JSON for the client.
    pub status: String,
    /// For the log.
    pub reason: String,
}

impl TokenRules {
    /// Reads the `unsecuredValidator` options of a JAAS config.
    pub fn new(jaas: &JaasConfig, skips_signature_check: bool) -> Result<Self, String> {
        let option = |name: &str, default: &str| {
            let value = jaas.option(&format!("unsecuredValidator{name}")).map(|value| value.expose().trim());
            value.filter(|value| !value.is_empty()).unwrap_or(default).to_owned()
        };
        // The clock of an identity provider is not ours. Kafka's validator for signed tokens allows as much.
        let default_skew = if skips_signature_check { "30000" } else { "0" };
        let clock_skew_ms = option("AllowableClockSkewMs", default_skew).parse::<u32>();
        Ok(Self {
            skips_signature_check,
            subject_claim: option("PrincipalClaimName", "sub"),
            scope_claim: option("ScopeClaimName", "scope"),
            required_scopes: option("RequiredScope", ""),
            clock_skew_ms: clock_skew_ms.map_err(|_| "unsecuredValidatorAllowableClockSkewMs must be a number")?.into(),
        })
    }
}

pub(super) fn validate(rules: &TokenRules, token: &str, now: WallTime) -> Result<Token, TokenError> {
    let invalid = |reason: &str| TokenError {
        status: r#"{"status":"invalid_token"}"#.to_owned(),
        reason: format!("the token {reason}"),
    };
    let (header, claims, signature) = parse(token).ok_or_else(|| invalid("is not a JSON Web Token"))?;
    let is_unsigned = header["alg"] == "none" && signature.is_empty();
    if !is_unsigned && !rules.skips_signature_check {
        return Err(invalid(&format!("is signed, and signatures cannot be checked; see {SKIP_SIGNATURE_CHECK}")));
    }
    let subject = claims[&rules.subject_claim].as_str().filter(|subject| !subject.trim().is_empty());
    let subject = subject.ok_or_else(|| invalid(&format!("has no claim {}", rules.subject_claim)))?;
    let expiry_ms = millis(&claims["exp"]).ok_or_else(|| invalid("has no claim exp"))?;
    let now_ms = now.as_millis();
    if now_ms.saturating_sub(rules.clock_skew_ms) >= expiry_ms {
        return Err(invalid("has expired"));
    }
    if claims.get("iat").is_some() {
        let latest = now_ms.saturating_add(rules.clock_skew_ms).min(expiry_ms - 1);
        millis(&claims["iat"]).filter(|&issued| issued <= latest).ok_or_else(|| invalid("was issued in the future"))?;
    }
    if !rules.required_scopes.split_whitespace().all(|scope| has_scope(&claims[&rules.scope_claim], scope)) {
        let scopes: Vec<&str> = rules.required_scopes.split_whitespace().collect();
        let status = format!(r#"{{"status":"insufficient_scope", "scope":"[{}]"}}"#, scopes.join(", "));
        return Err(TokenError { status, ..invalid("lacks a required scope") });
    }
    let lifetime = Duration::from_millis(expiry_ms.saturating_sub(now_ms).clamp(0, MAX_LIFETIME_MS).cast_unsigned());
    Ok(Token { subject: subject.to_owned(), lifetime })
}

/// Returns the header, the claims and the signature.
fn parse(token: &str) -> Option<(Value, Value, &str)> {
    let object = |part: &str| {
        let bytes = BASE64_URL_SAFE_NO_PAD.decode(part.trim_end_matches('=')).ok()?;
        str::from_utf8(&bytes).ok()?.parse::<Value>().ok().filter(Value::is_object)
    };
    let [header, claims, signature] = token.split('.').take(4).collect::<Vec<_>>()[..] else { return None };
    Some((object(header)?, object(claims)?, signature))
}

/// Converts a claim in seconds, which can have a fraction.
fn millis(claim: &Value) -> Option<i64> {
    Some((claim.as_f64()? * 1000.0).round() as i64)
}

fn has_scope(claim: &Value, scope: &str) -> bool {
    match claim {
        Value::Array(scopes) => scopes.iter().any(|granted| granted == scope),
        granted => granted.as_str().is_some_and(|granted| granted.trim() == scope),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_are_checked_against_the_rules() {
        const SCOPED: &str = r#"Module required unsecuredValidatorRequiredScope="a b";"#;
        // The JAAS config, whether signatures are skipped, the algorithm, the claims, and the lifetime or the error.
        type Case = (&'static str, bool, &'static str, &'static str, Result<u64, &'static str>);
        let cases: &[Case] = &[
            ("M required;", false, "none", r#"{"sub":"a","exp":1060}"#, Ok(60_000)),
            ("M required;", false, "none", r#"{"sub":"a","iat":999.5,"exp":1000.25}"#, Ok(250)),
            ("M required;", false, "none", r#"{"sub":"a","exp":1e300}"#, Ok(1 << 42)),
            ("M required;", false, "none", r#"{"sub":"a","exp":1000}"#, Err("has expired")),
            ("M required;", false, "none", r#"{"sub":"a","exp":-1e300}"#, Err("has expired")),
            ("M required;", false, "none", r#"{"sub":"a","iat":1001,"exp":1060}"#, Err("in the future")),
            ("M required;", false, "none", r#"{"sub":"a"}"#, Err("no claim exp")),
            ("M required;", false, "none", r#"{"sub":5,"exp":1060}"#, Err("no claim sub")),
            ("M required;", false, "none", "[]", Err("not a JSON Web Token")),
            ("M required;", false, "RS256", r#"{"sub":"a","exp":1060}"#, Err("is signed")),
            ("M required;", true, "RS256", r#"{"sub":"a","iat":1001,"exp":1060}"#, Ok(60_000)),
            (SCOPED, false, "none", r#"{"sub":"a","exp":1060,"scope":["b","a"]}"#, Ok(60_000)),
            (SCOPED, false, "none", r#"{"sub":"a","exp":1060,"scope":"a"}"#, Err("lacks a required scope")),
        ];
        for &(jaas, skips_signature_check, algorithm, claims, expected) in cases {
            let rules = TokenRules::new(&JaasConfig::parse(jaas).unwrap(), skips_signature_check).unwrap();
            let header = BASE64_URL_SAFE_NO_PAD.encode(format!(r#"{{"alg":"{algorithm}"}}"#));
            let signature = if algorithm == "none" { "" } else { "c2ln" };
            let token = format!("{header}.{}.{signature}", BASE64_URL_SAFE_NO_PAD.encode(claims));
            match (validate(&rules, &token, WallTime::from_millis(1_000_000)), expected) {
                (Ok(token), Ok(millis)) => assert_eq!(token.lifetime, Duration::from_millis(millis), "{claims}"),
                (Err(error), Err(part)) => assert!(error.reason.contains(part), "{claims}: {}", error.reason),
                (found, _) => panic!("{claims}: {:?}", found.map(|token| token.subject).map_err(|error| error.reason)),
            }
        }
    }
}
