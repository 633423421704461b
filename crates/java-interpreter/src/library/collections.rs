//! Lists, sets, maps, arrays and streams. A stream runs each operation at once, on all its items.

use shore_base::SmallSort;

use super::compare;
use crate::CollectionKind::{Array, ArrayList, FixedList, List, Map, Set, Stream};
use crate::{Collection, Exception, Interpreter, Result, Value};

pub(super) fn call_static(class: &str, name: &str, arguments: &[Value]) -> Result<Option<Value>> {
    let spread = match arguments {
        [Value::Collection(array)] if array.kind == Array => &array.items,
        _ => arguments,
    };
    let (kind, items) = match (class, name, arguments) {
        ("List" | "Set" | "Map", ..) if spread.iter().any(Value::is_null) => return Err(null_item()),
        ("List", ..) => (List, spread.to_vec()),
        ("Set", ..) => (Set, sort_entries(spread, 1)?),
        ("Map", ..) if arguments.len().is_multiple_of(2) => (Map, sort_entries(arguments, 2)?),
        ("Arrays", "asList", _) => (FixedList, spread.to_vec()),
        ("Arrays", "stream", [Value::Collection(_)]) => (Stream, spread.to_vec()),
        ("Collections", ..) => (FixedList, arguments.to_vec()),
        ("ArrayList" | "LinkedList", _, [] | [Value::Int(0..)]) => (ArrayList, Vec::new()),
        ("ArrayList" | "LinkedList", _, [other]) => (ArrayList, other.items()?.to_vec()),
        _ => return Ok(None),
    };
    Value::collection(kind, items).map(Some)
}

pub(super) fn call_method(
    interpreter: &mut Interpreter<'_>,
    collection: &Collection,
    name: &str,
    arguments: &[Value],
) -> Result<Option<Value>> {
    let items = &collection.items;
    let find =
        |key: &Value| items.as_chunks::<2>().0.iter().find(|entry| entry[0] == *key).map(|entry| entry[1].clone());
    Ok(Some(match (collection.kind, name, arguments) {
        (Stream, ..) => return call_stream(interpreter, items, name, arguments),
        (List | Set | Map, _, [Value::Null(_), ..]) => return Err(null_item()),
        (Array, "length", []) => Value::Int(items.len() as i32),
        (Map, "get", [key]) => find(key).unwrap_or_else(|| Value::Null(items.last().and_then(Value::scalar))),
        (Map, "getOrDefault", [key, fallback]) => find(key).unwrap_or_else(|| fallback.clone()),
        (Map, "containsKey", [key]) => Value::Boolean(find(key).is_some()),
        (Array | Map, ..) => return Ok(None),
        (_, "size", []) => Value::Int(items.len() as i32),
        (_, "isEmpty", []) => Value::Boolean(items.is_empty()),
        (_, "contains", [item]) => Value::Boolean(items.contains(item)),
        (_, "stream", []) => Value::collection(Stream, items.clone())?,
        (_, "get", [index]) => item_at(items, index.int()?, "java.lang.IndexOutOfBoundsException")?,
        (_, "indexOf", [item]) => {
            Value::Int(items.iter().position(|known| known == item).map_or(-1, |index| index as i32))
        }
        (_, "subList", [from, to]) => {
            let message = || format!("Range [{from}, {to}) out of bounds for length {}", items.len());
            let part = items.get(from.int()? as usize..to.int()? as usize);
            Value::collection(
                FixedList,
                part.ok_or_else(|| Exception::new("java.lang.IndexOutOfBoundsException", message()))?.to_vec(),
            )?
        }
        _ => return Ok(None),
    }))
}

fn call_stream(
    interpreter: &mut Interpreter<'_>,
    items: &[Value],
    name: &str,
    arguments: &[Value],
) -> Result<Option<Value>> {
    let mut results = Vec::new();
    match (name, arguments) {
        ("map", [Value::Function(mapper)]) => {
            for item in items {
                results.push(interpreter.call(mapper, &mut [item.clone()])?);
            }
        }
        ("filter", [Value::Function(predicate)]) => {
            for item in items {
                if interpreter.call(predicate, &mut [item.clone()])?.boolean()? {
                    results.push(item.clone());
                }
            }
        }
        ("distinct", []) => {
            for item in items {
                interpreter.machine.charge(item.weight() * results.len() as u64)?;
                if !results.contains(item) {
                    results.push(item.clone());
                }
            }
        }
        ("sorted", []) => {
            interpreter.machine.charge(items.iter().map(Value::weight).sum::<u64>() * 10)?;
            results = sort_by_first(items, 1)?.concat();
        }
        ("limit", [count]) => {
            let count = u64::try_from(count.long()?).map_err(|_| Exception::illegal_argument(count.to_string()))?;
            results = items[..count.min(items.len() as u64) as usize].to_vec();
        }
        ("anyMatch", [Value::Function(predicate)]) => {
            for item in items {
                if interpreter.call(predicate, &mut [item.clone()])?.boolean()? {
                    return Ok(Some(Value::Boolean(true)));
                }
            }
            return Ok(Some(Value::Boolean(false)));
        }
        ("reduce", [identity, Value::Function(reducer)]) => {
            let add = |total, item: &Value| interpreter.call(reducer, &mut [total, item.clone()]);
            return items.iter().try_fold(identity.clone(), add).map(Some);
        }
        ("count", []) => return Ok(Some(Value::Long(items.len() as i64))),
        ("toList", []) => return Value::collection(FixedList, items.to_vec()).map(Some),
        ("collect", [Value::Singleton("Collectors")]) => return Value::collection(ArrayList, items.to_vec()).map(Some),
        _ => return Ok(None),
    }
    Value::collection(Stream, results).map(Some)
}

pub(crate) fn array_item(array: &Value, index: i32) -> Result<Value> {
    match array {
        Value::Collection(array) if array.kind == Array => {
            item_at(&array.items, index, "java.lang.ArrayIndexOutOfBoundsException")
        }
        Value::Collection(_) => Err(Exception::invalid("only an array has [index]; use get(index)")),
        _ => Err(array.mismatch("String[]")),
    }
}

fn item_at(items: &[Value], index: i32, exception: &'static str) -> Result<Value> {
    let item = usize::try_from(index).ok().and_then(|index| items.get(index));
    item.cloned()
        .ok_or_else(|| Exception::new(exception, format!("Index {index} out of bounds for length {}", items.len())))
}

/// Java leaves the order of `Set.of` and `Map.of` open. Sorted entries are easy to compare.
fn sort_entries(items: &[Value], width: usize) -> Result<Vec<Value>> {
    let unsortable =
        |_| Exception::invalid("the keys of a Set or Map must be strings or numbers of one type; use a List");
    let entries = sort_by_first(items, width).map_err(unsortable)?;
    match entries.windows(2).find(|pair| pair[0][0] == pair[1][0]) {
        Some(pair) => Err(Exception::illegal_argument(format!("duplicate element: {}", pair[0][0]))),
        None => Ok(entries.concat()),
    }
}

/// Sorts groups of `width` items by their first item.
fn sort_by_first(items: &[Value], width: usize) -> Result<Vec<&[Value]>> {
    let mut entries: Vec<&[Value]> = items.chunks(width).collect();
    // If neighbours can be compared, all items have the same class.
    for pair in entries.windows(2) {
        compare(&pair[0][0], &pair[1][0])?;
    }
    entries.small_sort_by(|a, b| compare(&a[0], &b[0]).unwrap_or_default().cmp(&0));
    Ok(entries)
}

fn null_item() -> Box<Exception> {
    Exception::null_pointer("the results of List.of, Set.of and Map.of do not accept null")
}
