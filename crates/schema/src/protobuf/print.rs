//! Prints a file descriptor as a `.proto` file. Some clients register descriptors, and others can read only text.

use protox::prost_reflect::prost_types::FieldDescriptorProto;
use protox::prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use protox::prost_reflect::{
    DynamicMessage, EnumDescriptor, ExtensionDescriptor, FieldDescriptor, FileDescriptor, Kind, MessageDescriptor,
    OneofDescriptor, ServiceDescriptor, Syntax, Value,
};
use shore_base::SmallSort;

use super::items_of;
use crate::MAX_SCHEMA_BYTES;

pub(super) fn print_file(file: &FileDescriptor) -> Result<String, String> {
    let mut printer = Printer { is_proto2: file.syntax() == Syntax::Proto2, ..Printer::default() };
    printer.line(&format!("syntax = \"proto{}\";", if printer.is_proto2 { 2 } else { 3 }));
    if !file.package_name().is_empty() {
        printer.line(&format!("package {};", file.package_name()));
    }
    let descriptor = file.file_descriptor_proto();
    for (index, path) in (0..).zip(&descriptor.dependency) {
        let visibility = if descriptor.public_dependency.contains(&index) { "public " } else { "" };
        printer.line(&format!("import {visibility}{};", quote(path)));
    }
    printer.options(&file.options())?;
    for message in file.messages() {
        printer.message(&message)?;
    }
    for values in file.enums() {
        printer.enumeration(&values)?;
    }
    for extension in file.extensions() {
        printer.extension(&extension)?;
    }
    for service in file.services() {
        printer.service(&service)?;
    }
    Ok(printer.text)
}

/// The `oneof` that the file declares around a field. Each `optional` field of proto3 has a hidden one.
pub(super) fn declared_oneof(field: &FieldDescriptor) -> Option<OneofDescriptor> {
    field.containing_oneof().filter(|_| !field.field_descriptor_proto().proto3_optional())
}

pub(super) fn type_name(kind: &Kind) -> String {
    match kind {
        Kind::Message(message) => format!(".{}", message.full_name()),
        Kind::Enum(values) => format!(".{}", values.full_name()),
        scalar => format!("{scalar:?}"),
    }
}

#[derive(Default)]
struct Printer {
    text: String,
    depth: usize,
    is_proto2: bool,
    option_printer: OptionPrinter,
}

impl Printer {
    fn message(&mut self, message: &MessageDescriptor) -> Result<(), String> {
        self.open(&format!("message {}", message.name()), &message.options())?;
        let mut children = message.child_messages();
        let declared = message.descriptor_proto().field.iter();
        let fields: Vec<_> = declared.filter_map(|field| message.get_field_by_name(field.name())).collect();
        let is_same_oneof =
            |one: &_, next: &_| declared_oneof(one).is_some() && declared_oneof(one) == declared_oneof(next);
        for group in fields.chunk_by(is_same_oneof) {
            // A map declares a nested message. Their order must stay, because records name messages by their indexes.
            if group[0].is_map() {
                for child in children.by_ref().take_while(|child| !child.is_map_entry()) {
                    self.message(&child)?;
                }
            }
            self.fields(group)?;
        }
        for child in children {
            self.message(&child)?;
        }
        for values in message.child_enums() {
            self.enumeration(&values)?;
        }
        for extension in message.child_extensions() {
            self.extension(&extension)?;
        }
        for range in message.extension_ranges() {
            self.range("extensions", range.start.into(), i64::from(range.end) - 1);
        }
        for range in message.reserved_ranges() {
            self.range("reserved", range.start.into(), i64::from(range.end) - 1);
        }
        for name in message.reserved_names() {
            self.line(&format!("reserved {};", quote(name)));
        }
        self.close();
        Ok(())
    }

    /// Prints one field, or all fields of a `oneof`.
    fn fields(&mut self, fields: &[FieldDescriptor]) -> Result<(), String> {
        let oneof = declared_oneof(&fields[0]);
        if let Some(oneof) = &oneof {
            self.open(&format!("oneof {}", oneof.name()), &oneof.options())?;
        }
        for field in fields {
            self.field(field.field_descriptor_proto(), &field.kind(), &field.options())?;
        }
        if oneof.is_some() {
            self.close();
        }
        Ok(())
    }

    fn field(&mut self, field: &FieldDescriptorProto, kind: &Kind, options: &DynamicMessage) -> Result<(), String> {
        if field.r#type() == Type::Group {
            return Err(format!("{} is a group, which is not supported; use a nested message", field.name()));
        }
        let is_optional = field.proto3_optional() || (self.is_proto2 && field.oneof_index.is_none());
        let label = match field.label() {
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if is_optional => "optional ",
            Label::Optional => "",
        };
        let field_type = match kind.as_message().filter(|message| message.is_map_entry()) {
            Some(entry) => {
                let types: Vec<_> = entry.fields().map(|field| type_name(&field.kind())).collect();
                format!("map<{}>", types.join(", "))
            }
            None => format!("{label}{}", type_name(kind)),
        };
        let mut settings = self.option_printer.list(options)?;
        settings.extend(field.default_value.as_ref().map(|default| match kind {
            Kind::String => format!("default = {}", quote(default)),
            Kind::Bytes => format!("default = \"{default}\""),
            _ => format!("default = {default}"),
        }));
        let json_name = field.json_name.as_ref().filter(|name| **name != camel_case(field.name()));
        settings
            .extend(json_name.filter(|_| field.extendee.is_none()).map(|name| format!("json_name = {}", quote(name))));
        self.numbered(&format!("{field_type} {}", field.name()), field.number(), &settings);
        crate::check_size(&self.text)
    }

    fn enumeration(&mut self, values: &EnumDescriptor) -> Result<(), String> {
        self.open(&format!("enum {}", values.name()), &values.options())?;
        let declared = values.enum_descriptor_proto().value.iter();
        for value in declared.filter_map(|value| values.get_value_by_name(value.name())) {
            let options = self.option_printer.list(&value.options())?;
            self.numbered(value.name(), value.number(), &options);
        }
        for range in values.reserved_ranges() {
            self.range("reserved", (*range.start()).into(), (*range.end()).into());
        }
        for name in values.reserved_names() {
            self.line(&format!("reserved {};", quote(name)));
        }
        self.close();
        Ok(())
    }

    fn extension(&mut self, extension: &ExtensionDescriptor) -> Result<(), String> {
        self.line(&format!("extend .{} {{", extension.containing_message().full_name()));
        self.depth += 1;
        self.field(extension.field_descriptor_proto(), &extension.kind(), &extension.options())?;
        self.close();
        Ok(())
    }

    fn service(&mut self, service: &ServiceDescriptor) -> Result<(), String> {
        let argument = |is_stream, message: MessageDescriptor| {
            format!("({}.{})", if is_stream { "stream " } else { "" }, message.full_name())
        };
        self.open(&format!("service {}", service.name()), &service.options())?;
        for method in service.methods() {
            let input = argument(method.is_client_streaming(), method.input());
            let output = argument(method.is_server_streaming(), method.output());
            self.open(&format!("rpc {} {input} returns {output}", method.name()), &method.options())?;
            self.close();
        }
        self.close();
        Ok(())
    }

    fn numbered(&mut self, declaration: &str, number: i32, options: &[String]) {
        let options = if options.is_empty() { String::new() } else { format!(" [{}]", options.join(", ")) };
        self.line(&format!("{declaration} = {number}{options};"));
    }

    fn range(&mut self, keyword: &str, first: i64, last: i64) {
        let end = if first == last { String::new() } else { format!(" to {last}") };
        self.line(&format!("{keyword} {first}{end};"));
    }

    fn open(&mut self, head: &str, options: &DynamicMessage) -> Result<(), String> {
        if self.depth == 0 {
            self.line("");
        }
        self.line(&format!("{head} {{"));
        self.depth += 1;
        self.options(options)?;
        crate::check_size(&self.text)
    }

    fn close(&mut self) {
        self.depth -= 1;
        self.line("}");
    }

    fn options(&mut self, options: &DynamicMessage) -> Result<(), String> {
        for option in self.option_printer.list(options)? {
            self.line(&format!("option {option};"));
        }
        Ok(())
    }

    fn line(&mut self, line: &str) {
        self.text += &format!("{}{line}\n", "  ".repeat(self.depth));
    }
}

/// One byte of a descriptor can expand to two long names. So all options of a file share a size limit.
#[derive(Default)]
struct OptionPrinter {
    name_bytes: usize,
}

impl OptionPrinter {
    /// Each option as `name = value`.
    fn list(&mut self, options: &DynamicMessage) -> Result<Vec<String>, String> {
        self.list_fields(options, " =", ("(", ")"))
    }

    /// The library can print messages too, but has the entries of maps in a random order.
    fn list_fields(
        &mut self,
        message: &DynamicMessage,
        separator: &str,
        (open, close): (&str, &str),
    ) -> Result<Vec<String>, String> {
        let fields = message.fields().map(|(field, value)| (field.name().to_owned(), field.kind(), value));
        let extensions = message
            .extensions()
            .map(|(field, value)| (format!("{open}{}{close}", field.full_name()), field.kind(), value));
        let mut list = Vec::new();
        for (name, kind, value) in fields.chain(extensions) {
            for item in items_of(value) {
                self.count_name(&name)?;
                list.push(format!("{name}{separator} {}", self.print_value(item, Some(&kind))?));
            }
        }
        Ok(list)
    }

    fn print_value(&mut self, value: &Value, kind: Option<&Kind>) -> Result<String, String> {
        Ok(match value {
            Value::EnumNumber(number) => {
                let known = kind.and_then(|kind| kind.as_enum()?.get_value(*number));
                let name = known.map_or_else(|| number.to_string(), |known| known.name().to_owned());
                self.count_name(&name)?;
                name
            }
            Value::Message(message) => format!("{{ {} }}", self.list_fields(message, ":", ("[", "]"))?.join(", ")),
            Value::Map(map) => {
                let mut entries = Vec::new();
                for (key, value) in map {
                    let value = self.print_value(value, None)?;
                    entries.push(format!("{{ key: {}, value: {value} }}", Value::from(key.clone())));
                }
                entries.small_sort();
                format!("[{}]", entries.join(", "))
            }
            _ => value.to_string(),
        })
    }

    fn count_name(&mut self, name: &str) -> Result<(), String> {
        self.name_bytes += name.len();
        if self.name_bytes > MAX_SCHEMA_BYTES {
            return Err(format!("its options have more than {MAX_SCHEMA_BYTES} bytes as text; remove some values"));
        }
        Ok(())
    }
}

fn quote(text: &str) -> String {
    Value::String(text.to_owned()).to_string()
}

/// The default `json_name` of a field.
fn camel_case(name: &str) -> String {
    let mut words = name.split('_');
    let mut result = words.next().unwrap_or_default().to_owned();
    for mut letters in words.map(str::chars) {
        result.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        result.extend(letters);
    }
    result
}
