package kafkashore;

import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A mistake of a client, and what to do about it.
 *
 * @param check the name of the mistake, such as {@code commit-per-record}
 * @param severity {@code warning} or {@code info}
 * @param client null if the finding is not about one client
 * @param group null if the finding is not about a group
 * @param setting the code to use, in the spelling of the client's library; empty if no setting helps
 * @param spring the same in the properties of Spring Boot; empty for other libraries than the Java client
 * @param resolved whether the mistake has stopped
 */
public record Finding(
        String check,
        String severity,
        String client,
        String group,
        String title,
        String explanation,
        String evidence,
        String setting,
        String spring,
        String note,
        String lesson,
        boolean resolved) {

    /** Ignores unknown fields, because SHORE can name a newer program. */
    static Finding of(Json fields) {
        return new Finding(
                fields.get("check").text(),
                fields.get("severity").text(),
                fields.get("client").text(),
                fields.get("group").text(),
                fields.get("title").text(),
                fields.get("explanation").text(),
                fields.get("evidence").text(),
                fields.get("setting").text(),
                fields.get("spring").text(),
                fields.get("note").text(),
                fields.get("lesson").text(),
                fields.get("resolved").isTrue());
    }

    @Override
    public String toString() {
        var parts = Stream.of(check + ": " + title, explanation, evidence, setting, spring, note);
        return parts.filter(part -> part != null && !part.isEmpty()).collect(Collectors.joining("\n"));
    }
}
