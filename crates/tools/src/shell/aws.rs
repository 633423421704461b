//! `aws s3`, the client of the model object store.

use shore_app::external::ObjectStore;

use crate::java::format_time;

const USAGE: &str = "this model has s3 ls [URL] [--recursive], s3 cp URL - and s3 rm URL [--recursive]. \
    A URL is s3://BUCKET/KEY.";

pub(super) fn run(arguments: &[&str], objects: &mut ObjectStore) -> Result<String, String> {
    let is_recursive = arguments.contains(&"--recursive");
    let words = arguments.iter().filter(|word| **word != "--recursive").map(|word| word.trim_start_matches("s3://"));
    let missing = |path| format!("there is no object at s3://{path}; aws s3 ls lists the buckets");
    match words.collect::<Vec<_>>()[..] {
        ["s3", "ls"] => Ok(list(objects, "", false)),
        ["s3", "ls", path] => {
            let listing = list(objects, &with_bucket_slash(path), is_recursive);
            if listing.is_empty() { Err(missing(path)) } else { Ok(listing) }
        }
        ["s3", "cp", path, "-"] => Ok(String::from_utf8_lossy(objects.get(path).ok_or_else(|| missing(path))?).into()),
        ["s3", "rm", path] => {
            let mut output = String::new();
            let directory = format!("{}/", path.trim_end_matches('/'));
            for (found, _) in objects.clone().list(path) {
                if found == path || (is_recursive && found.starts_with(&directory)) {
                    objects.remove(found);
                    output += &format!("delete: s3://{found}\n");
                }
            }
            if output.is_empty() { Err(missing(path)) } else { Ok(output) }
        }
        ["s3", "mb", _] => Ok("Nothing to create: a bucket of this model appears with its first object.\n".to_owned()),
        _ => Err(USAGE.to_owned()),
    }
}

fn list(objects: &ObjectStore, prefix: &str, is_recursive: bool) -> String {
    let slash = if is_recursive { prefix.find('/') } else { prefix.rfind('/') };
    let mut lines = Vec::new();
    for (path, object) in objects.list(prefix) {
        let name = &path[slash.map_or(0, |at| at + 1)..];
        lines.push(match name.split_once('/').filter(|_| !is_recursive) {
            Some((bucket, _)) if prefix.is_empty() => format!("{bucket}\n"),
            Some((directory, _)) => format!("{:>30} {directory}/\n", "PRE"),
            None => format!("{:.19} {:>10} {name}\n", format_time(object.modified, '.'), object.content.len()),
        });
    }
    lines.dedup();
    lines.concat()
}

fn with_bucket_slash(path: &str) -> String {
    if path.contains('/') { path.to_owned() } else { format!("{path}/") }
}
