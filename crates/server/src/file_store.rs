//! Stores files on disk, below one directory.
//!
//! Writes go to the operating system without buffering, so a killed process loses nothing. `Sync` protects them from a
//! power loss.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, IoSlice, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreCall, StoreError, StoreOp, StoreReply};

use crate::buffers::{self, Buffers};

pub struct FileStore {
    root: PathBuf,
    buffers: Buffers,
    handles: BTreeMap<FileName, Handle>,
    /// A logical clock that ticks with each use of a handle, for LRU eviction.
    lru_clock: u64,
    /// Files with writes since the last sync.
    dirty: BTreeSet<FileName>,
    /// Directories with new, renamed or deleted entries since the last sync.
    dirty_directories: BTreeSet<PathBuf>,
}

struct Handle {
    file: File,
    len: u64,
    last_used: u64,
}

/// The maximum number of open files.
const MAX_HANDLES: usize = 256;
/// The maximum number of appends in one vectored write.
const MAX_APPENDS: usize = 64;
/// With more dirty files than this, one sync of the whole file system is faster than a sync of each file.
const MAX_SINGLE_SYNCS: usize = 256;
/// The operating system writes a file back to the disk within this time.
const WRITEBACK_TIME: Duration = Duration::from_secs(120);
/// The suffix of the temporary file that `Replace` writes and then renames.
const TEMP_SUFFIX: &str = ".unfinished";
/// The name of a directory while it is being deleted. Our brokers and Apache Kafka's delete it when they start.
const DELETED_DIRECTORY: &str = "deleted-0.00000000000000000000000000000000-delete";

impl FileStore {
    pub fn new(root: &Path, buffers: Buffers) -> Self {
        Self {
            root: root.to_owned(),
            buffers,
            handles: BTreeMap::new(),
            lru_clock: 0,
            dirty: BTreeSet::new(),
            dirty_directories: BTreeSet::new(),
        }
    }

    pub fn execute(&mut self, call: StoreCall) -> StoreReply {
        match call {
            StoreCall::Store { token, ops } => StoreReply::Stored { token, result: self.store(&ops) },
            StoreCall::Load { token, reads } => {
                StoreReply::Loaded { token, result: reads.iter().map(|range| self.load(range)).collect() }
            }
            StoreCall::List { token, directory } => StoreReply::Listed { token, result: self.list(&directory) },
        }
    }

    fn store(&mut self, mut ops: &[StoreOp]) -> Result<(), StoreError> {
        while let Some(first) = ops.first() {
            let count = count_adjacent_appends(ops);
            match first {
                StoreOp::Append { file, position, .. } => self.append(file, *position, &ops[..count])?,
                StoreOp::Truncate { file, len } => self.truncate(file, *len)?,
                StoreOp::Replace { file, bytes } => self.replace(file, bytes)?,
                StoreOp::Rename { from, to } => self.rename(from, to)?,
                StoreOp::Delete { file } => self.delete(file)?,
                StoreOp::DeleteDirectory { directory } => self.delete_directory(directory)?,
                StoreOp::Sync { directory } => self.sync(directory)?,
            }
            ops = &ops[count..];
        }
        Ok(())
    }

    fn append(&mut self, name: &FileName, position: u64, ops: &[StoreOp]) -> Result<(), StoreError> {
        if position == 0 && !self.handles.contains_key(name) {
            let options = OpenOptions::new().read(true).write(true).create(true).truncate(false).clone();
            let file = self.create(&self.path(name)?, |path| options.open(path))?;
            self.add_handle(name, file).map_err(store_error)?;
        }
        self.dirty.insert(name.clone());
        let changed_file = |state: &str| {
            StoreError::Failed(format!(
                "append at {position} to {name}, which {state}; if another program has changed it, restart the node"
            ))
        };
        let Some(handle) = self.handle(name)? else { return Err(changed_file("does not exist")) };
        if handle.len != position {
            return Err(changed_file(&format!("ends at {}", handle.len)));
        }
        let slices: Vec<&Bytes> = ops
            .iter()
            .map(|op| match op {
                StoreOp::Append { bytes, .. } => bytes,
                _ => unreachable!("all ops are appends"),
            })
            .collect();
        match write_at(&mut handle.file, position, &slices) {
            Ok(()) => {
                handle.len += slices.iter().map(|bytes| bytes.len() as u64).sum::<u64>();
                Ok(())
            }
            Err(error) => {
                // A part may have been written, so the length is unknown.
                self.handles.remove(name);
                Err(store_error(error))
            }
        }
    }

    fn truncate(&mut self, name: &FileName, len: u64) -> Result<(), StoreError> {
        let Some(handle) = self.handle(name)? else { return Ok(()) };
        if len < handle.len {
            handle.file.set_len(len).map_err(store_error)?;
            handle.len = len;
            self.dirty.insert(name.clone());
        }
        Ok(())
    }

    fn replace(&mut self, name: &FileName, bytes: &Bytes) -> Result<(), StoreError> {
        let path = self.path(name)?;
        self.handles.remove(name);
        let temp = temp_path(&path);
        self.create(&temp, |temp| {
            let mut file = File::create(temp)?;
            file.write_all(bytes)?;
            // After a power loss, the file must have its old or its new content. A new file has no content to lose.
            if path.exists() {
                file.sync_data()?;
            }
            fs::rename(temp, &path)
        })?;
        self.dirty.insert(name.clone());
        Ok(())
    }

    fn rename(&mut self, from: &FileName, to: &FileName) -> Result<(), StoreError> {
        let old = self.path(from)?;
        let new = self.path(to)?;
        if !old.is_file() {
            return Ok(());
        }
        self.handles.remove(from);
        self.handles.remove(to);
        self.create(&new, |new| fs::rename(&old, new))?;
        if self.dirty.remove(from) {
            self.dirty.insert(to.clone());
        }
        self.mark_parent_dirty(&old);
        Ok(())
    }

    fn delete(&mut self, name: &FileName) -> Result<(), StoreError> {
        let path = self.path(name)?;
        self.handles.remove(name);
        self.dirty.remove(name);
        match fs::remove_file(&path) {
            Ok(()) => {
                self.mark_parent_dirty(&path);
                Ok(())
            }
            Err(error) => ignore_missing(error),
        }
    }

    fn delete_directory(&mut self, directory: &FileName) -> Result<(), StoreError> {
        let path = self.path(directory)?;
        self.close_below(directory);
        self.dirty.extract_if(directory.names_below(), |_| true).for_each(drop);
        for dirty in self.dirty_directories_below(&path) {
            self.dirty_directories.remove(&dirty);
        }
        match remove_directory_atomically(&path) {
            Ok(()) => {
                self.mark_parent_dirty(&path);
                Ok(())
            }
            Err(error) => ignore_missing(error),
        }
    }

    fn sync(&mut self, directory: &FileName) -> Result<(), StoreError> {
        let path = self.path(directory)?;
        let files: Vec<FileName> = self.dirty.range(directory.names_below()).cloned().collect();
        // The directory is lost if its entry in a parent is.
        let parents = path.ancestors().skip(1).filter(|parent| self.dirty_directories.contains(*parent));
        let directories = [self.dirty_directories_below(&path), parents.map(Path::to_owned).collect()].concat();
        if files.len() <= MAX_SINGLE_SYNCS || !sync_file_system(&self.root).map_err(store_error)? {
            for name in &files {
                self.sync_file(name).or_else(ignore_missing)?;
            }
            for path in &directories {
                sync_directory(path).or_else(ignore_missing)?;
            }
        }
        for name in files {
            self.dirty.remove(&name);
        }
        for path in directories {
            self.dirty_directories.remove(&path);
        }
        Ok(())
    }

    fn sync_file(&self, name: &FileName) -> io::Result<()> {
        match self.handles.get(name) {
            Some(handle) => handle.file.sync_data(),
            // A sync also covers writes of other handles.
            None => OpenOptions::new().write(true).open(self.root.join(name.as_str()))?.sync_data(),
        }
    }

    /// The dirty directories at or below `path`.
    fn dirty_directories_below(&self, path: &Path) -> Vec<PathBuf> {
        let from_path = self.dirty_directories.range(path.to_owned()..);
        from_path.take_while(|dirty| dirty.starts_with(path)).cloned().collect()
    }

    pub fn load(&mut self, range: &ReadRange) -> Result<Bytes, StoreError> {
        let buffers = self.buffers.clone();
        let Some(handle) = self.handle(&range.file)? else { return Err(StoreError::NotFound(range.file.clone())) };
        let len = range.len.min(handle.len.saturating_sub(range.position));
        // Recovery loads the damaged rest of a file at once. No valid segment is larger than this.
        if len > i32::MAX as u64 {
            let problem = "is damaged and larger than 2 GiB; stop the node, and restore or truncate the file";
            return Err(StoreError::Failed(format!("{} {problem}", range.file)));
        }
        let len = len as usize;
        if len < buffers::MIN_BUFFER_SIZE {
            let mut bytes = vec![0; len];
            let read = read_available(&mut handle.file, &mut bytes, range.position).map_err(store_error)?;
            bytes.truncate(read);
            return Ok(bytes.into());
        }
        let mut buffer = buffers.acquire(len);
        let read = read_available(&mut handle.file, &mut buffer[..len], range.position);
        let bytes = buffers.share(buffer);
        read.map(|len| bytes.slice(..len)).map_err(store_error)
    }

    pub fn list(&mut self, directory: &FileName) -> Result<Vec<FileEntry>, StoreError> {
        // The files may have been replaced while their node was down. Writes to the old handles would be lost.
        self.close_below(directory);
        let mut entries = Vec::new();
        self.list_recursively(&self.path(directory)?, directory, &mut entries).map_err(store_error)?;
        entries.sort_unstable();
        Ok(entries)
    }

    fn list_recursively(&mut self, path: &Path, directory: &FileName, entries: &mut Vec<FileEntry>) -> io::Result<()> {
        let listing = match fs::read_dir(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            listing => listing?,
        };
        for entry in listing {
            let entry = entry?;
            // The store only creates UTF-8 names, so this file is not ours.
            let Ok(name) = entry.file_name().into_string() else { continue };
            let file = directory.join(&name);
            let metadata = entry.metadata()?;
            if metadata.is_symlink() {
                return Err(symbolic_link_error(&entry.path()));
            }
            if metadata.is_dir() {
                self.list_recursively(&entry.path(), &file, entries)?;
            } else if !name.ends_with(TEMP_SUFFIX) {
                // A killed process may have left the file unsynced.
                if metadata.modified()?.elapsed().is_ok_and(|age| age < WRITEBACK_TIME) {
                    self.dirty.insert(file.clone());
                    self.dirty_directories.insert(path.to_owned());
                }
                entries.push(FileEntry { file, len: metadata.len() });
            }
        }
        Ok(())
    }

    fn close_below(&mut self, directory: &FileName) {
        self.handles.extract_if(directory.names_below(), |_, _| true).for_each(drop);
    }

    /// Returns the handle of a file, or `None` if the file does not exist.
    fn handle(&mut self, name: &FileName) -> Result<Option<&mut Handle>, StoreError> {
        if !self.handles.contains_key(name) {
            let path = self.path(name)?;
            match OpenOptions::new().read(true).write(true).open(path) {
                Ok(file) => self.add_handle(name, file).map_err(store_error)?,
                Err(error) => return ignore_missing(error).map(|()| None),
            }
        }
        self.lru_clock += 1;
        let handle = self.handles.get_mut(name).expect("the handle is open");
        handle.last_used = self.lru_clock;
        Ok(Some(handle))
    }

    fn add_handle(&mut self, name: &FileName, file: File) -> io::Result<()> {
        if self.handles.len() >= MAX_HANDLES {
            let oldest = self.handles.iter().min_by_key(|(_, handle)| handle.last_used).map(|(name, _)| name.clone());
            oldest.and_then(|oldest| self.handles.remove(&oldest));
        }
        let len = file.metadata()?.len();
        self.lru_clock += 1;
        self.handles.insert(name.clone(), Handle { file, len, last_used: self.lru_clock });
        Ok(())
    }

    fn path(&self, name: &FileName) -> Result<PathBuf, StoreError> {
        if name.is_well_formed() {
            Ok(self.root.join(name.as_str()))
        } else {
            Err(StoreError::Failed(format!("invalid file name: {name:?}")))
        }
    }

    /// Runs `create`, which adds a file at `path`. Creates the directory of the file if it is missing.
    fn create<T>(&mut self, path: &Path, create: impl Fn(&Path) -> io::Result<T>) -> Result<T, StoreError> {
        self.mark_parent_dirty(path);
        match create(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            result => return result.map_err(store_error),
        }
        let parent = path.parent().unwrap_or(&self.root);
        // Each new directory is a new entry in its parent.
        let ancestors = parent.ancestors().skip(1).take_while(|ancestor| ancestor.starts_with(&self.root));
        self.dirty_directories.extend(ancestors.map(Path::to_owned));
        fs::create_dir_all(parent).and_then(|()| create(path)).map_err(store_error)
    }

    fn mark_parent_dirty(&mut self, path: &Path) {
        if let Some(parent) = path.parent() {
            self.dirty_directories.insert(parent.to_owned());
        }
    }
}

/// Counts how many ops one write can cover: appends to the same file, each at the end of the previous one. Other ops
/// count as 1.
fn count_adjacent_appends(ops: &[StoreOp]) -> usize {
    let mut next = match ops.first() {
        Some(StoreOp::Append { file, position, bytes }) => (file, position + bytes.len() as u64),
        _ => return 1,
    };
    let mut count = 1;
    for op in ops.iter().take(MAX_APPENDS).skip(1) {
        match op {
            StoreOp::Append { file, position, bytes } if file == next.0 && *position == next.1 => {
                next.1 += bytes.len() as u64;
                count += 1;
            }
            _ => break,
        }
    }
    count
}

/// Returns the number of bytes read. It is lower than expected if another program has shortened the file.
fn read_available(file: &mut File, bytes: &mut [u8], position: u64) -> io::Result<usize> {
    match read_at(file, bytes, position) {
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => {
            let len = file.metadata()?.len().saturating_sub(position).min(bytes.len() as u64) as usize;
            read_at(file, &mut bytes[..len], position).map(|()| len)
        }
        result => result.map(|()| bytes.len()),
    }
}

#[cfg(unix)]
fn read_at(file: &mut File, bytes: &mut [u8], position: u64) -> io::Result<()> {
    std::os::unix::fs::FileExt::read_exact_at(file, bytes, position)
}

#[cfg(not(unix))]
fn read_at(file: &mut File, bytes: &mut [u8], position: u64) -> io::Result<()> {
    io::Read::read_exact(file.seek(SeekFrom::Start(position)).map(|_| file)?, bytes)
}

fn write_at(file: &mut File, position: u64, parts: &[&Bytes]) -> io::Result<()> {
    file.seek(SeekFrom::Start(position))?;
    let mut slices: Vec<IoSlice<'_>> = parts.iter().map(|bytes| IoSlice::new(bytes)).collect();
    let mut rest = &mut slices[..];
    IoSlice::advance_slices(&mut rest, 0);
    while !rest.is_empty() {
        match file.write_vectored(rest) {
            Ok(0) => return Err(ErrorKind::WriteZero.into()),
            Ok(written) => IoSlice::advance_slices(&mut rest, written),
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

fn remove_directory_atomically(path: &Path) -> io::Result<()> {
    let deleted = path.with_file_name(DELETED_DIRECTORY);
    if deleted != path {
        // A kill during an earlier deletion may have left this directory behind.
        if deleted.exists() {
            fs::remove_dir_all(&deleted)?;
        }
        fs::rename(path, &deleted)?;
    }
    fs::remove_dir_all(&deleted)
}

/// The lock of the data directory does not cover the target of a link, and a rename cannot cross file systems.
pub fn symbolic_link_error(link: &Path) -> io::Error {
    io::Error::other(format!(
        "{} is a symbolic link; replace it by its target, because only the data directory itself can be a link",
        link.display()
    ))
}

fn temp_path(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(TEMP_SUFFIX);
    name.into()
}

/// Syncs the file system that contains `path`. Returns false if the operating system has no call for that.
#[cfg(target_os = "linux")]
fn sync_file_system(path: &Path) -> io::Result<bool> {
    nix::unistd::syncfs(File::open(path)?)?;
    Ok(true)
}

#[cfg(not(target_os = "linux"))]
fn sync_file_system(_path: &Path) -> io::Result<bool> {
    Ok(false)
}

#[cfg(unix)]
fn sync_directory(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// Windows syncs directories by itself.
#[cfg(not(unix))]
fn sync_directory(_path: &Path) -> io::Result<()> {
    Ok(())
}

fn ignore_missing(error: io::Error) -> Result<(), StoreError> {
    match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory => Ok(()),
        _ => Err(store_error(error)),
    }
}

fn store_error(error: io::Error) -> StoreError {
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => StoreError::Full(error.to_string()),
        _ => StoreError::Failed(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use shore_base::Random;
    use shore_log::memory::MemoryStore;
    use shore_log::storage::Token;
    use shore_log::suite;

    use super::*;

    /// A directory that is deleted when it is dropped.
    struct TempDir(PathBuf);

    impl TempDir {
        fn new() -> Self {
            static COUNT: AtomicU32 = AtomicU32::new(0);
            let name = format!("shore-store-{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
            Self(std::env::temp_dir().join(name))
        }
    }

    impl Drop for TempDir {
        fn drop(&mut self) {
            let _ = fs::remove_dir_all(&self.0);
        }
    }

    fn open_store(dir: TempDir) -> (TempDir, FileStore) {
        let store = FileStore::new(&dir.0, Buffers::default());
        (dir, store)
    }

    fn store(store: &mut FileStore, ops: Vec<StoreOp>) -> Result<(), StoreError> {
        match store.execute(StoreCall::Store { token: Token(0), ops }) {
            StoreReply::Stored { result, .. } => result,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_huge_file_is_not_loaded_at_once() {
        let directory = TempDir::new();
        fs::create_dir_all(&directory.0).unwrap();
        File::create(directory.0.join("huge")).unwrap().set_len(1 << 31).unwrap();
        let range = ReadRange { file: "huge".into(), position: 0, len: u64::MAX };
        let error = FileStore::new(&directory.0, Buffers::default()).load(&range).map(drop).unwrap_err();
        assert!(error.to_string().contains("huge is damaged and larger than 2 GiB"), "{error}");
    }

    #[test]
    fn the_file_store_passes_the_suite() {
        suite::run(|| open_store(TempDir::new()), |(_, store), call| store.execute(call), |(dir, _)| open_store(dir))
            .expect("the suite");
    }

    #[test]
    fn a_load_returns_what_is_left_of_a_file_that_was_shortened() {
        let (dir, mut files) = open_store(TempDir::new());
        let file = FileName::new("d/segment");
        let append = StoreOp::Append { file: file.clone(), position: 0, bytes: Bytes::from_static(b"abcdef") };
        store(&mut files, vec![append]).expect("an append");
        fs::write(dir.0.join("d/segment"), "abc").expect("the file exists");
        assert_eq!(files.load(&ReadRange { file, position: 1, len: 5 }), Ok(Bytes::from_static(b"bc")));
    }

    #[test]
    fn the_number_of_open_files_is_limited() {
        let (_dir, mut files) = open_store(TempDir::new());
        let name = |n: usize| FileName::new(format!("d/{n}"));
        for round in 0..2 {
            for n in 0..MAX_HANDLES + 20 {
                let append = StoreOp::Append { file: name(n), position: round, bytes: Bytes::from_static(b"x") };
                store(&mut files, vec![append]).expect("an append");
            }
        }
        assert_eq!(files.handles.len(), MAX_HANDLES);
        store(&mut files, vec![StoreOp::Sync { directory: "d".into() }]).expect("a sync");
        assert!(files.dirty.is_empty() && files.dirty_directories.is_empty());
    }

    #[test]
    fn a_sync_covers_only_its_directory() {
        let (dir, mut files) = open_store(TempDir::new());
        let append = |name: &str| StoreOp::Append { file: name.into(), position: 0, bytes: Bytes::from_static(b"x") };
        let sync = StoreOp::Sync { directory: "n/a".into() };
        store(&mut files, vec![append("n/a/f"), append("n/a/b/f"), append("n/ab/f"), append("n/f"), sync]).unwrap();
        assert_eq!(files.dirty, ["n/ab/f".into(), "n/f".into()].into());
        assert_eq!(files.dirty_directories, [dir.0.join("n/ab")].into());
    }

    /// Random calls go to the file store and to the files of the model disk. In between, the node restarts, with or
    /// without its process, and somebody removes files while it is down.
    #[test]
    fn the_file_store_agrees_with_the_model() {
        for seed in 0..20 {
            let mut random = Random::stream(seed, "differential");
            let (dir, mut files) = open_store(TempDir::new());
            let mut model = MemoryStore::new();
            for step in 0..300 {
                let mut call = random_call(&mut random, &model);
                if random.percent(5) {
                    let directory = random_directory(&mut random);
                    let file = random_file(&mut random);
                    match random.below(4) {
                        0 => files = FileStore::new(&dir.0, Buffers::default()),
                        1 => {
                            fs::remove_dir_all(dir.0.join(directory.as_str())).or_else(ignore_missing).unwrap();
                            model.apply(StoreOp::DeleteDirectory { directory }).unwrap();
                        }
                        2 => {
                            fs::remove_file(dir.0.join(file.as_str())).or_else(ignore_missing).unwrap();
                            model.apply(StoreOp::Delete { file }).unwrap();
                        }
                        _ => {}
                    }
                    // The first call of every node.
                    call = StoreCall::List { token: Token(0), directory: "n".into() };
                }
                let found = files.execute(call.clone());
                let expected = model.execute(call.clone());
                match (found.error(), expected.error()) {
                    // The messages differ.
                    (Some(StoreError::Failed(_)), Some(StoreError::Failed(_))) => {}
                    _ => assert_eq!(found, expected, "seed {seed}, step {step}: {call:?}"),
                }
            }
            for FileEntry { file, len } in model.files() {
                let on_disk = fs::read(dir.0.join(file.as_str())).expect("the file exists");
                assert_eq!(on_disk, model.read(&ReadRange { file, position: 0, len }).unwrap(), "seed {seed}");
            }
        }
    }

    fn random_directory(random: &mut Random) -> FileName {
        ["n", "n/a", "n/ab", "n/a/b"][random.below(4) as usize].into()
    }

    fn random_file(random: &mut Random) -> FileName {
        random_directory(random).join(["f", "g"][random.below(2) as usize])
    }

    fn random_call(random: &mut Random, model: &MemoryStore) -> StoreCall {
        let token = Token(0);
        let file = random_file(random);
        let directory = random_directory(random);
        let bytes: Bytes = (0..random.below(20)).map(|_| random.next_u32() as u8).collect();
        let end = model.len_of(&file);
        let number = random.below(40);
        let ops = match random.below(40) {
            0..6 => return StoreCall::Load { token, reads: vec![ReadRange { file, position: number, len: 25 }] },
            6 => return StoreCall::List { token, directory },
            7 => vec![StoreOp::Sync { directory }],
            8 => vec![StoreOp::DeleteDirectory { directory }],
            9 | 10 => vec![StoreOp::Delete { file }],
            11 => vec![StoreOp::Replace { file, bytes }],
            12..15 => vec![StoreOp::Rename { from: file, to: random_file(random) }],
            15..18 => vec![StoreOp::Truncate { file, len: number }],
            18..20 => vec![StoreOp::Append { file, position: number, bytes }],
            _ => {
                let positions = (0..=random.below(3)).map(|index| end + index * bytes.len() as u64);
                positions
                    .map(|position| StoreOp::Append { file: file.clone(), position, bytes: bytes.clone() })
                    .collect()
            }
        };
        StoreCall::Store { token, ops }
    }

    #[test]
    fn a_load_ends_at_the_end_of_its_file() {
        let (_dir, mut files) = open_store(TempDir::new());
        let name = FileName::from("d/a");
        let content: Bytes = (0..100_000_u32).map(|n| (n % 251) as u8).collect();
        let append = StoreOp::Append { file: name.clone(), position: 0, bytes: content.clone() };
        store(&mut files, vec![append]).expect("an append");
        for (position, len, expected) in [(0, 90_000, 90_000), (1, 99_000, 99_000), (60_000, 90_000, 40_000), (5, 7, 7)]
        {
            let loaded = files.load(&ReadRange { file: name.clone(), position, len }).expect("a load");
            assert_eq!(loaded, content.slice(position as usize..position as usize + expected), "{position}, {len}");
        }
    }

    #[test]
    fn a_directory_disappears_with_all_its_files_at_once() {
        let (dir, mut files) = open_store(TempDir::new());
        let partition = dir.0.join("t-0");
        fs::create_dir_all(&partition).expect("a directory");
        let paths: Vec<PathBuf> = (0..1_000).map(|number| partition.join(number.to_string())).collect();
        for path in &paths {
            fs::write(path, b"x").expect("written");
        }
        let deletion = vec![StoreOp::DeleteDirectory { directory: "t-0".into() }];
        let deleting = std::thread::spawn(move || store(&mut files, deletion));
        for path in paths.iter().cycle().take_while(|_| !deleting.is_finished()) {
            assert!(path.exists() || !partition.exists(), "a kill now would leave a part of the directory");
        }
        assert_eq!(deleting.join().expect("no panic"), Ok(()));
        assert_eq!(fs::read_dir(&dir.0).expect("a listing").count(), 0);
    }

    #[test]
    fn an_unfinished_replacement_is_not_listed() {
        let (dir, mut files) = open_store(TempDir::new());
        let name = FileName::from("d/a");
        store(&mut files, vec![StoreOp::Replace { file: name.clone(), bytes: Bytes::from_static(b"old") }])
            .expect("a replacement");
        fs::write(temp_path(&dir.0.join("d/a")), b"ne").expect("written");
        let names: Vec<_> = files.list(&FileName::from("d")).expect("a listing");
        assert_eq!(names, [FileEntry { file: name, len: 3 }]);
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn a_full_disk_is_reported_until_it_has_space() {
        let (dir, mut files) = open_store(TempDir::new());
        let name = FileName::from("d/a");
        let append = || StoreOp::Append { file: name.clone(), position: 0, bytes: Bytes::from_static(b"x") };
        fs::create_dir_all(dir.0.join("d")).expect("a directory");
        std::os::unix::fs::symlink("/dev/full", dir.0.join("d/a")).expect("a link");
        assert!(matches!(store(&mut files, vec![append()]), Err(StoreError::Full(_))));
        assert!(matches!(store(&mut files, vec![append()]), Err(StoreError::Full(_))));
        fs::remove_file(dir.0.join("d/a")).expect("the link is removed");
        assert_eq!(store(&mut files, vec![append()]), Ok(()));
        assert_eq!(fs::read(dir.0.join("d/a")).expect("a file"), b"x");
    }
}
