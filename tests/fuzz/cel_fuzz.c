/* SPDX-License-Identifier: Apache-2.0 */
/* CEL: any text compiles or is rejected, strings stay UTF-8, and an evaluation repeats exactly. */
#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/utf8.h"
#include "cel/cel.h"

#define SELF                                                                                       \
    "{\"s\":\"a\\u00e9\",\"i\":3,\"d\":0.5,\"n\":null,\"l\":[1,\"x\",[2]],\"m\":{\"b\":1,\"a\":{}" \
    "}}"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static const struct cel_type *field_type(const struct cel_type *object, struct bytes name)
{
    static const char letters[] = "sidlm";
    static const enum cel_kind kinds[] = {CEL_STRING, CEL_INT, CEL_DOUBLE, CEL_LIST, CEL_MAP};
    const char *found = name.size == 1 ? memchr(letters, name.base[0], sizeof letters - 1) : NULL;

    if (found != NULL) {
        return cel_type_of(kinds[found - letters]);
    }
    return name.size == 1 ? object : NULL;
}

static void run(struct bytes source, bool is_unchecked)
{
    static const struct cel_type object = {.kind = CEL_OBJECT, .field = field_type};
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(cel_program_destroy) struct cel_program *program = NULL;
    struct cel_variable variables[] = {{"self", &object}, {"x", cel_type_of(CEL_DYN)}};
    struct cel_environment environment = {
        .variables = variables, .count = 2, .is_unchecked = is_unchecked};
    struct doc doc;
    const struct doc *values[] = {&doc, &doc};
    struct cel_evaluation first = {.values = values, .arena = &arena, .cost_max = 10000},
                          second = first;
    struct error error = {0};
    struct arena_mark mark;
    struct cel_value value;
    enum err err;

    if (cel_compile(source, &environment, &program, &error) != ERR_OK) {
        CHECK(error.text[0] != '\0');
        return;
    }
    arena_init(&arena, 64u << 20);
    CHECK(doc_json_decode(bytes_of_string(SELF), &arena, &doc, NULL) == ERR_OK);
    mark = arena_mark(&arena);
    err = cel_evaluate(program, &first, &value, &error);
    CHECK(err != ERR_OK || value.kind != CEL_STRING || utf8_is_valid(cel_bytes(value)));
    arena_release(&arena, mark);
    CHECK(cel_evaluate(program, &second, &value, &error) == err);
    CHECK(first.cost == second.cost);
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    run(bytes_of(base, size), false);
    run(bytes_of(base, size), true);
    return 0;
}
