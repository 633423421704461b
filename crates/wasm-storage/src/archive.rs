//! Packs the files of a store into one tar archive.

/// An archive of these files. Any `tar` unpacks it.
pub fn pack<'a>(files: impl IntoIterator<Item = (&'a str, &'a [u8])>) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for (name, bytes) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, name, bytes).expect("writing to memory succeeds, and stores check names");
    }
    archive.into_inner().expect("writing to memory succeeds")
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    #[test]
    fn files_keep_their_names_and_bytes_even_if_a_topic_has_the_longest_name() {
        let topic = "t".repeat(249);
        let names =
            ["log", "index", "timeindex"].map(|suffix| format!("n1/d0/{topic}-0/00000000000000000000.{suffix}"));
        let files = names.iter().map(|name| (name.as_str(), name.as_bytes()));
        let archive = pack(files.chain([("cluster.id", &b"short"[..])]));

        let mut unpacked = Vec::new();
        for entry in tar::Archive::new(archive.as_slice()).entries().unwrap() {
            let mut entry = entry.unwrap();
            let name = entry.path().unwrap().to_str().unwrap().to_owned();
            let mut bytes = Vec::new();
            entry.read_to_end(&mut bytes).unwrap();
            unpacked.push((name, bytes));
        }
        let mut expected: Vec<_> = names.iter().map(|name| (name.clone(), name.clone().into_bytes())).collect();
        expected.push(("cluster.id".to_owned(), b"short".to_vec()));
        assert_eq!(unpacked, expected);
    }
}
