package kafkashore;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A JSON value in a response of the cluster. A JSON library could conflict with the one of the tested application. */
final class Json {
    /** A map, a list, a string, a long, a double, a boolean or null. */
    private final Object value;

    private Json(Object value) {
        this.value = value;
    }

    /** Throws {@link ShoreException} if the text is malformed. */
    static Json parse(String text) {
        try {
            return new Json(new Parser(text).readDocument());
        } catch (IllegalArgumentException | IndexOutOfBoundsException error) {
            String start = text.substring(0, Math.min(text.length(), 200));
            throw new ShoreException("The response of the cluster is not JSON: " + start, error);
        }
    }

    /** A missing field is a JSON null. */
    Json get(String field) {
        return new Json(((Map<?, ?>) value).get(field));
    }

    List<Json> items() {
        return ((List<?>) value).stream().map(Json::new).toList();
    }

    String text() {
        return (String) value;
    }

    long number() {
        return (Long) value;
    }

    boolean isTrue() {
        return Boolean.TRUE.equals(value);
    }

    boolean isNull() {
        return value == null;
    }

    private static final class Parser {
        private final String text;
        private int position;

        Parser(String text) {
            this.text = text.strip();
        }

        Object readDocument() {
            Object document = readValue();
            if (position < text.length()) {
                throw new IllegalArgumentException("expected the end at " + position);
            }
            return document;
        }

        private Object readValue() {
            if (skip("{")) {
                return readObject();
            }
            if (skip("[")) {
                return readArray();
            }
            if (skip("\"")) {
                return readString();
            }
            if (skip("true")) {
                return true;
            }
            if (skip("false")) {
                return false;
            }
            return skip("null") ? null : readNumber();
        }

        private Map<String, Object> readObject() {
            var fields = new HashMap<String, Object>();
            while (!skip("}")) {
                if (!fields.isEmpty()) {
                    expect(",");
                }
                expect("\"");
                String name = readString();
                expect(":");
                fields.put(name, readValue());
            }
            return fields;
        }

        private List<Object> readArray() {
            var items = new ArrayList<>();
            while (!skip("]")) {
                if (!items.isEmpty()) {
                    expect(",");
                }
                items.add(readValue());
            }
            return items;
        }

        private String readString() {
            var string = new StringBuilder();
            for (char next = readChar(); next != '"'; next = readChar()) {
                string.append(next == '\\' ? readEscape() : next);
            }
            return string.toString();
        }

        private char readEscape() {
            char escape = readChar();
            return switch (escape) {
                case 'b' -> '\b';
                case 'f' -> '\f';
                case 'n' -> '\n';
                case 'r' -> '\r';
                case 't' -> '\t';
                case 'u' -> {
                    position += 4;
                    yield (char) Integer.parseInt(text, position - 4, position, 16);
                }
                default -> escape;
            };
        }

        private Object readNumber() {
            int start = position;
            while (position < text.length() && "+-.0123456789Ee".indexOf(text.charAt(position)) >= 0) {
                position++;
            }
            String number = text.substring(start, position);
            try {
                return Long.valueOf(number);
            } catch (NumberFormatException notALong) {
                return Double.valueOf(number);
            }
        }

        private char readChar() {
            return text.charAt(position++);
        }

        private void expect(String token) {
            if (!skip(token)) {
                throw new IllegalArgumentException("expected " + token + " at " + position);
            }
        }

        /** Skips whitespace, and then the token if it follows. */
        private boolean skip(String token) {
            while (Character.isWhitespace(text.charAt(position))) {
                position++;
            }
            boolean isNext = text.startsWith(token, position);
            if (isNext) {
                position += token.length();
            }
            return isNext;
        }
    }
}
