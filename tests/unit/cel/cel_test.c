/* SPDX-License-Identifier: Apache-2.0 */
#include "cel_rig.h"
#include "unit/unit.h"

#define SCHEMA                                                                                     \
    "{\"type\":\"object\",\"properties\":{"                                                        \
    "\"name\":{\"type\":\"string\",\"maxLength\":100},\"x-y\":{\"type\":\"number\"},"              \
    "\"namespace\":{\"type\":\"string\"},\"empty\":{\"type\":\"string\"},\"port\":{},"             \
    "\"wrong\":{\"type\":\"integer\"},\"data\":{\"type\":\"string\",\"format\":\"byte\"},"         \
    "\"wait\":{\"type\":\"string\",\"format\":\"duration\"},"                                      \
    "\"day\":{\"type\":\"string\",\"format\":\"date\"},"                                           \
    "\"labels\":{\"type\":\"object\",\"additionalProperties\":{\"type\":\"string\"}},"             \
    "\"tags\":{\"type\":\"array\",\"maxItems\":10,\"x-kubernetes-list-type\":\"set\","             \
    "\"items\":{\"type\":\"string\",\"maxLength\":20}},"                                           \
    "\"ports\":{\"type\":\"array\",\"items\":{\"type\":\"object\",\"properties\":{"                \
    "\"id\":{\"type\":\"integer\"},\"at\":{\"type\":\"number\"}}}}}}"
#define SELF                                                                                       \
    "{\"name\":\"web\",\"x-y\":2,\"namespace\":\"n\",\"empty\":null,\"port\":80,\"wrong\":\"a\","  \
    "\"data\":\"aGk=\",\"wait\":\"90s\",\"day\":\"1970-01-02\",\"tags\":[\"b\",\"a\"],"            \
    "\"labels\":{\"z\":\"1\",\"a__dash__b\":\"2\"},"                                               \
    "\"ports\":[{\"id\":1,\"at\":1},{\"at\":1.0,\"id\":1},{\"id\":2,\"at\":1}]}"

static void holds(const char *source)
{
    struct rig_outcome outcome = rig_run(source, SCHEMA, SELF);

    if (!outcome.is_true) {
        fail_msg("%s: %s", source, outcome.error.text);
    }
}

static void assert_outcome(const char *source, bool is_compiled, enum err err, const char *message)
{
    struct rig_outcome outcome = rig_run(source, SCHEMA, SELF);

    if (outcome.is_compiled != is_compiled || outcome.err != err ||
        strstr(outcome.error.text, message) == NULL) {
        fail_msg("%.80s: %s: %s", source, err_name(outcome.err), outcome.error.text);
    }
}

TEST(documents_are_read_by_their_types)
{
    holds("self.x__dash__y / 4.0 == 0.5 && self.__namespace__ == 'n' && self.namespace == 'n'");
    holds("self.data == b'hi' && self.wait == duration('1.5m') && self.day == timestamp(86400)");
    holds("!has(self.empty) && self.?empty.orValue('x') == 'x' && type(self.port) == int");
    holds("self.labels.map(k, k) == ['a__dash__b', 'z'] && self.labels.a__dash__b == '2'");
    holds("self.tags == ['a', 'b'] && self.tags != ['a', 'c']");
    holds("self.ports[0] == self.ports[1] && self.ports[0] != self.ports[2]");
    assert_outcome("self.empty == ''", true, ERR_INVALID, "no such key: empty");
    assert_outcome("self.wrong == 1", true, ERR_INVALID, "invalid data, expected: int");
    assert_outcome("self.tags[2] == ''", true, ERR_INVALID, "index out of bounds: 2");
}

TEST(sets_and_map_lists_are_merged)
{
    static const char schema[] =
        "{\"type\":\"array\",\"items\":{\"type\":\"array\","
        "\"x-kubernetes-list-type\":\"map\",\"x-kubernetes-list-map-keys\":[\"k\"],"
        "\"items\":{\"type\":\"object\",\"properties\":{\"k\":{},\"v\":{}}}}}";
    static const char self[] =
        "[[{\"k\":1,\"v\":1},{\"k\":2,\"v\":2}],[{\"k\":3,\"v\":3},{\"k\":1,\"v\":4}]]";

    holds(
        "(self.tags + ['c', 'a'] + ['c']).join() == 'bac' && self.tags + ['c'] == ['c', 'a', 'b']");
    holds("(['a'] + self.tags).join() == 'aba'");
    assert_true(rig_run("(self[0] + self[1]).map(e, e.v) == [4, 2, 3]", schema, self).is_true);
}

TEST(compile_errors_name_the_place)
{
    assert_outcome("true &&\n  self.nme", false, ERR_INVALID, ":2:7: undefined field 'nme'");
    assert_outcome("self.name == 1", false, ERR_INVALID, "'_==_' applied to '(string, int)'");
    assert_outcome("-self.name", false, ERR_INVALID, "'-_' applied to '(string)'");
    assert_outcome("1 in self.name", false, ERR_INVALID, "'@in' applied to '(int, string)'");
    assert_outcome("self == self.ports[0]", false, ERR_INVALID, "no matching overload");
    assert_outcome("oldSelf", false, ERR_INVALID, "undeclared reference to 'oldSelf'");
    assert_outcome("[1, 'a']", false, ERR_INVALID, "expected type 'int' but found 'string'");
    assert_outcome("'\xc3\xa9' = 1", false, ERR_MALFORMED, ":1:5: Syntax error");
    assert_outcome("has(self)", false, ERR_MALFORMED, "invalid argument to has()");
    assert_outcome("'a", false, ERR_MALFORMED, "unterminated string");
    assert_outcome("\xff", false, ERR_MALFORMED, "UTF-8");
    assert_outcome("", false, ERR_MALFORMED, "expected an expression");
}

static void assert_cost(const char *source, uint64_t estimate, uint64_t cost)
{
    struct rig_outcome outcome = rig_run(source, SCHEMA, SELF);

    assert_int_equal(outcome.err, ERR_OK);
    assert_int_equal(outcome.estimate, estimate);
    assert_int_equal(outcome.cost, cost);
}

TEST(costs_follow_the_sizes)
{
    assert_cost("has(self.name)", 1, 1);
    assert_cost("self.name.matches('^[a-z]+$')", 2 + 11 * 2, 2 + 1 * 2);
    assert_cost("self.tags.all(t, t.lowerAscii() != 'x')", 3 + 10 * (3 + 1 + 2 + 1), 3 + 2 * 6);
    assert_cost("true ? 'a' : self.name + self.name", 4 + 20, 0);
    assert_cost("lists.range(size(self.tags)).size()", CEL_UNBOUNDED, 6);
}

/* `count` times `before`, then `middle`, then `count` times `after`. */
static const char *repeat(const char *before, const char *middle, const char *after, size_t count)
{
    static char text[2 * CEL_SOURCE_MAX];
    char *end = text;

    for (size_t i = 0; i <= 2 * count; i++) {
        if (i < count) {
            end = stpcpy(end, before);
        } else if (i == count) {
            end = stpcpy(end, middle);
        } else {
            end = stpcpy(end, after);
        }
    }
    return text;
}

TEST(compile_limits_are_named)
{
    holds(repeat("(", "true", ")", CEL_DEPTH_MAX));
    holds(repeat("true&&", "true", "", 10000));
    holds(repeat(" ", "true", "", CEL_SOURCE_MAX - 4));
    assert_outcome(repeat(" ", "true", "", CEL_SOURCE_MAX - 3), false, ERR_TOO_BIG, "100000");
    assert_outcome(repeat("(", "true", ")", CEL_DEPTH_MAX + 1), false, ERR_TOO_DEEP, "250");
    assert_outcome(repeat("[", "", "", 50000), false, ERR_TOO_DEEP, "250");
    assert_outcome(repeat("1+", "1", "", 1000), false, ERR_TOO_DEEP, "250");
    assert_outcome(repeat("", "self.port", ".a", 1000), false, ERR_TOO_DEEP, "250");
    assert_outcome(repeat("", "[1]", ".map(a, [[[a]]])", 100), false, ERR_TOO_DEEP, "type nesting");
    assert_outcome(repeat("", "[1]", ".map(a, {a: a})", 60), false, ERR_QUOTA, "too complex");
}

TEST(evaluation_limits_cannot_be_discarded)
{
    char source[2048];

    assert_outcome("lists.range(1000).all(a, lists.range(1000).all(b, true)) || true", true,
        ERR_QUOTA, "cost limit");
    assert_outcome("lists.range(9000000000).size() > 0", true, ERR_QUOTA, "cost limit");
    /* A list that shares its halves is cheap to build and takes 2^60 steps to compare. */
    snprintf(source, sizeof source, "%.1500s.all(x, x == x) || true",
        repeat("", "[1]", ".map(a, dyn([a, a]))", 60));
    assert_outcome(source, true, ERR_QUOTA, "step limit");
}

TEST(an_absent_optional_variable_is_none)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(cel_program_destroy) struct cel_program *program = NULL;
    struct cel_variable variables[] = {
        {"self", cel_type_of(CEL_INT)}, {"oldSelf", cel_type_of(CEL_OPTIONAL)}};
    struct doc old = doc_int(5);
    const struct doc *values[2] = {0};
    struct cel_evaluation evaluation = {.values = values, .arena = &arena, .cost_max = 10};
    struct cel_value value;

    arena_init(&arena, RIG_ARENA_MAX);
    assert_int_equal(cel_compile(bytes_of_string("oldSelf.orValue(7)"),
                         &(struct cel_environment){variables, 2}, &program, NULL),
        ERR_OK);
    assert_false(cel_program_uses(program, 0));
    assert_true(cel_program_uses(program, 1));
    assert_int_equal(cel_evaluate(program, &evaluation, &value, NULL), ERR_OK);
    assert_int_equal(value.integer, 7);
    values[1] = &old;
    assert_int_equal(cel_evaluate(program, &evaluation, &value, NULL), ERR_OK);
    assert_int_equal(value.integer, 5);
}
