"""Changes random JSON Schemas, and prints each change that breaks a document according to the library `jsonschema`.

The argument is the number of schemas. Each line has the document, a schema that accepts it, and one that rejects it.
"""

import json
import random
import sys

from jsonschema import Draft7Validator, Draft202012Validator, validators

NAMES = ["a", "ab", "b"]
TYPES = ["null", "boolean", "integer", "number", "string", "array", "object"]
SCALARS = [None, True, -1, 0, 1, 1.0, 1.5, 2, 6, "", "a", "ab", "b"]
COMMON_KEYWORDS = "type enum const allOf anyOf oneOf not if $ref $ref"
KEYWORDS = {
    "scalar": "minimum maximum exclusiveMinimum exclusiveMaximum multipleOf minLength maxLength pattern",
    "array": "items prefixItems contains minContains maxContains unevaluatedItems minItems maxItems uniqueItems",
    "object": "properties properties patternProperties additionalProperties unevaluatedProperties required "
    "dependentRequired dependentSchemas propertyNames minProperties maxProperties",
}
DRAFT_7_KEYWORDS = {
    "prefixItems": "items",
    "unevaluatedItems": "additionalItems",
    "unevaluatedProperties": "additionalProperties",
    "dependentRequired": "dependencies",
    "dependentSchemas": "dependencies",
    "minContains": "minItems",
    "maxContains": "maxItems",
}
# The registry compares `oneOf` like `anyOf`.
DRAFT_7, DRAFT_2020 = (
    validators.extend(draft, {"oneOf": draft.VALIDATORS["anyOf"]}) for draft in (Draft7Validator, Draft202012Validator)
)


def print_breaking_changes(seed):
    generator = Generator(seed)
    documents = SCALARS + [generator.create_document(2) for _ in range(40)]
    accepted = {}
    for _ in range(5):
        validator = generator.draft(generator.root)
        accepted[to_json(generator.root)] = {to_json(document) for document in documents if validator.is_valid(document)}
        generator.change()
    for writer, written in accepted.items():
        for reader, read in accepted.items():
            if written - read:
                print(min(sorted(written - read), key=len), writer, reader, sep="\t")


def to_json(value):
    return json.dumps(value, separators=(",", ":"))


class Generator(random.Random):
    """Each schema uses only a few keywords, so that they interact often."""

    def __init__(self, seed):
        super().__init__(seed)
        self.draft = self.choice([DRAFT_7, DRAFT_2020, DRAFT_2020])
        self.kind = self.choice(["scalar", "array", "array", "object", "object", "object"])
        self.keywords = self.sample(COMMON_KEYWORDS.split(), 3) + self.sample(KEYWORDS[self.kind].split(), 3)
        # Each schema, and the `$ref`s that it can use without an endless loop.
        self.schemas = []
        self.root = self.create_object(2, ["#/$defs/d"])
        if self.draft is DRAFT_2020:
            # With a URL that it knows, the library would switch to its own validator at a `$ref`.
            self.root["$schema"] = "/draft/2020-12"
        if "$ref" in self.keywords:
            self.root["$defs"] = {"d": self.create_object(1, [])}

    def change(self):
        schema, refs = self.choice([self.schemas[0], self.choice(self.schemas), self.schemas[-1]])
        removable = [keyword for keyword in schema if not keyword.startswith("$")]
        if removable and self.random() < 0.4:
            del schema[self.choice(removable)]
        else:
            self.add_keyword(schema, 1, refs)

    def create_document(self, depth):
        if depth == 0 or self.kind == "scalar":
            return self.choice(SCALARS)
        members = {name: self.create_document(self.choice([0, 0, depth - 1])) for name in self.pick_some(NAMES + ["c"], 0)}
        return members if self.kind == "object" else list(members.values())

    def create_schema(self, depth, refs):
        if refs and "$ref" in self.keywords and self.random() < 0.4:
            schema = self.create_object(-1, []) if self.random() < 0.3 else {}
            schema["$ref"] = self.choice(refs)
            return schema
        if depth < 0 or self.random() < 0.3:
            return self.choice([True, False, {"type": self.pick_some(TYPES)}, {"type": "number"}, {"type": "string"}])
        return self.create_object(depth, refs)

    def create_object(self, depth, refs):
        schema = {}
        self.schemas.append((schema, refs))
        for _ in range(depth + self.randint(1, 2)):
            self.add_keyword(schema, min(depth, 1), refs)
        return schema

    def add_keyword(self, schema, depth, refs):
        chosen = self.choice([keyword for keyword in self.keywords if keyword != "$ref"])
        for keyword in ["if", self.choice(["then", "else"])] if chosen == "if" else [chosen]:
            name = DRAFT_7_KEYWORDS.get(keyword, keyword) if self.draft is DRAFT_7 else keyword
            value = self.create_value(keyword, depth - 1, refs)
            # The library fails on a boolean `items` beside `additionalItems`.
            is_unsupported = self.draft is DRAFT_7 and name == "items" and isinstance(value, bool)
            schema[name] = {"allOf": [value]} if is_unsupported else value

    def create_value(self, keyword, depth, refs):
        def create_member():
            return self.create_schema(depth - self.randint(0, 1), ["#", "#/$defs/d"])

        match keyword:
            case "type":
                return self.pick_some(TYPES)
            case "const":
                return self.choice(SCALARS + [[], {}])
            case "enum":
                return self.pick_some(SCALARS + [[], {}])
            case "pattern":
                return self.choice(["^a", "b"])
            case "multipleOf":
                return self.choice([0.5, 1, 2, 3])
            case "uniqueItems":
                return self.choice([True, False])
            case "required":
                return self.pick_some(NAMES)
            case "dependentRequired":
                return {self.choice(NAMES): self.pick_some(NAMES)}
            case "dependentSchemas":
                return {self.choice(NAMES): self.create_schema(depth, refs)}
            case "allOf" | "anyOf" | "oneOf":
                return [self.create_schema(depth, refs) for _ in range(self.randint(1, 2))]
            case "not" | "if" | "then" | "else":
                return self.create_schema(depth, refs)
            case "properties":
                return {name: create_member() for name in self.pick_some(NAMES)}
            case "patternProperties":
                return {pattern: create_member() for pattern in self.pick_some(["^a", "^b"])}
            case "prefixItems":
                return [create_member() for _ in range(self.randint(1, 2))]
            case _ if keyword.startswith(("min", "max", "exclusive")):
                return self.randint(0, 2)
            case _:
                return create_member()

    def pick_some(self, items, least=1):
        return self.sample(items, self.randint(least, min(3, len(items))))


for seed in range(int(sys.argv[1])):
    print_breaking_changes(seed)
