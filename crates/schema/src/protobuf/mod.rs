//! Protobuf, with the libraries protox and prost-reflect.

mod compatibility;
mod decode;
mod encode;
mod fields;
mod print;
mod validate;

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use protox::file::{File, FileResolver, GoogleFileResolver};
use protox::prost::Message;
use protox::prost_reflect::prost_types::FileDescriptorProto;
use protox::prost_reflect::{DynamicMessage, FileDescriptor, ReflectMessage, Value};

pub(crate) use self::compatibility::check_reading;
use crate::{Import, check_size};

/// The file name of the schema itself.
const MAIN_FILE: &str = "default";

/// Clients do not register these files, because they expect the registry to know them. Each paragraph has a path and the
/// declarations. The folder is the package.
const BUILT_IN: &str = include_str!("built_in.txt");
/// prost-reflect follows each chain of public imports separately, and their number can grow exponentially.
const MAX_IMPORT_CHAINS: u32 = 500;
/// The source locations of about 500 fields. An error in a later field has no line number.
const MAX_LOCATIONS: usize = 2_500;

pub(crate) struct Protobuf {
    pub text: String,
    file: FileDescriptor,
}

impl Protobuf {
    pub(crate) fn parse(source: &str, imports: &[Import<'_>]) -> Result<Self, String> {
        let mut file = compile(source, imports)?;
        let text = print::print_file(&file)?;
        // The registry stores the text, so the text must be valid too. A descriptor can contain anything.
        if text != source {
            check_size(&text).map_err(|problem| format!("with full type names, {problem}"))?;
            file = compile(&text, imports).map_err(|problem| format!("in its normalized text, {problem}"))?;
        }
        Ok(Self { text, file })
    }

    pub fn descriptor(&self) -> String {
        // Only a dynamic message keeps the custom options.
        let descriptor_type = self.file.file_descriptor_proto().descriptor();
        let bytes = self.file.encode_to_vec();
        let Ok(mut descriptor) = DynamicMessage::decode(descriptor_type, &bytes[..]) else {
            return BASE64_STANDARD.encode(bytes);
        };
        descriptor.clear_field_by_name("source_code_info");
        BASE64_STANDARD.encode(descriptor.encode_to_vec())
    }
}

fn compile(text: &str, imports: &[Import<'_>]) -> Result<FileDescriptor, String> {
    let mut files = BTreeMap::new();
    for import in imports.iter().chain([&Import { name: MAIN_FILE, text }]) {
        // The libraries rely on their own definition of options.
        if import.name != "google/protobuf/descriptor.proto" {
            files.insert(import.name.to_owned(), read_file(import)?);
        }
    }
    for name in files.keys() {
        follow_public_imports(&files, name, &mut 0)?;
    }
    let mut compiler = protox::Compiler::with_file_resolver(Files(files));
    compiler.open_file(MAIN_FILE).map_err(describe_error)?;
    let file = compiler.descriptor_pool().get_file_by_name(MAIN_FILE).expect("the file is compiled");
    validate::check_custom_options(&file)?;
    Ok(file)
}

fn follow_public_imports(files: &BTreeMap<String, File>, name: &str, chains: &mut u32) -> Result<(), String> {
    *chains += 1;
    if *chains > MAX_IMPORT_CHAINS {
        return Err("its public imports have a cycle or too many chains; use plain imports".to_owned());
    }
    let Some(file) = files.get(name).map(File::file_descriptor_proto) else { return Ok(()) };
    let mut imported = file.public_dependency.iter().filter_map(|index| file.dependency.get(*index as usize));
    imported.try_for_each(|name| follow_public_imports(files, name, chains))
}

fn read_file(&Import { name, text }: &Import<'_>) -> Result<File, String> {
    let file = match BASE64_STANDARD.decode(text) {
        Ok(mut bytes) => {
            // Field 1 is the file name, and the last value of a field wins.
            protox::prost::encoding::string::encode(1, &name.to_owned(), &mut bytes);
            let file = File::decode_file_descriptor_proto(&bytes[..]).ok().filter(|file| file.name() == name);
            file.ok_or("it is neither a .proto file nor a file descriptor in Base64")?
        }
        Err(_) => {
            validate::check_source(text)?;
            let parsed = File::from_source(name, text.trim_start_matches('\u{feff}')).map_err(describe_error)?;
            // Drop the source text and limit the locations, because the library scans both once per error.
            let mut descriptor = FileDescriptorProto::from(parsed);
            descriptor.source_code_info.get_or_insert_default().location.truncate(MAX_LOCATIONS);
            File::from_file_descriptor_proto(descriptor)
        }
    };
    validate::check_file(file.file_descriptor_proto())?;
    Ok(file)
}

/// The values of a repeated field, or the only value of another field.
fn items_of(value: &Value) -> &[Value] {
    value.as_list().unwrap_or(std::slice::from_ref(value))
}

fn describe_error(error: protox::Error) -> String {
    // Only the debug format has the line and the column.
    let text = format!("{error:?}");
    // The library has this message for a bad import too. Groups are not supported anyway.
    let text = text.replace("invalid group name", "invalid import path or group name");
    let text = text.strip_prefix(&format!("{MAIN_FILE}:")).unwrap_or(&text).trim();
    let advice = if error.is_file_not_found() { "; register that file, and add it to the references" } else { "" };
    format!("{text}{advice}")
}

struct Files(BTreeMap<String, File>);

impl FileResolver for Files {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        if let Some(file) = self.0.get(name) {
            return Ok(file.clone());
        }
        let Some(declarations) = BUILT_IN.split("\n\n").find_map(|file| file.strip_prefix(name)?.strip_prefix('\n'))
        else {
            return GoogleFileResolver::new().open_file(name);
        };
        let (folder, _) = name.rsplit_once('/').expect("the path has a folder");
        File::from_source(name, &format!("syntax = 'proto3'; package {}; {declarations}", folder.replace('/', ".")))
    }
}
