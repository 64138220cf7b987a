/* SPDX-License-Identifier: Apache-2.0 */
#include "cel/cel_function.h"

#include "base/text.h"

#define STEPS_PER_INSTRUCTION 16
#define STEPS_PER_PATTERN 256

static const struct cel_overload *const tables[] = {cel_operator_overloads,
    cel_conversion_overloads, cel_string_overloads, cel_format_overloads, cel_list_overloads,
    cel_time_overloads, cel_network_overloads, cel_url_overloads, cel_quantity_overloads,
    cel_semver_overloads, cel_named_format_overloads, cel_admission_overloads};

size_t cel_function_find(
    struct bytes name, bool is_member, const struct cel_overload **out_overloads, size_t count_max)
{
    size_t count = 0;

    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++) {
        for (const struct cel_overload *overload = tables[i]; overload->name != NULL; overload++) {
            const char *own = overload->name + is_member;

            if ((overload->name[0] == '.') == is_member && (uint8_t)own[0] == name.base[0] &&
                text_is(name, own) && count < count_max) {
                out_overloads[count++] = overload;
            }
        }
    }
    return count;
}

/* Whether the arguments match `signature`. Element types are not compared; each function checks the
 * elements that it reads. */
static bool fits(const struct cel_call *call, const char *signature)
{
    for (size_t i = 0; i < call->count; i++) {
        enum cel_kind kind = cel_signature_kind(*signature);

        if (kind != CEL_DYN && kind != call->arguments[i].kind) {
            return false;
        }
        for (int types = 1; types > 0; types--, signature++) {
            types += *signature == 'M' ? 2 : *signature == 'L' || *signature == 'O';
        }
    }
    return true;
}

static bool charge(const struct cel_call *call, enum cel_cost cost)
{
    struct cel_value a, b;
    uint64_t bytes = 0;

    if (cost <= CEL_COST_APPEND) {
        return cel_charge(call->context, 1);
    }
    a = call->arguments[0];
    b = call->arguments[call->count > 1];
    if (cost == CEL_COST_RANGE) {
        return cel_charge(call->context, a.integer > 0 ? (uint64_t)a.integer : 1);
    }
    /* Measuring a string scans it, so measure only the argument that determines the cost. */
    if (cost == CEL_COST_MEMBER || (cost == CEL_COST_COMPARE && b.count < a.count)) {
        a = b;
    } else if (cost == CEL_COST_COMPARE || cost == CEL_COST_LIST) {
        b = a;
    }
    bytes += a.kind == CEL_STRING ? a.count : 0;
    bytes += b.kind == CEL_STRING ? b.count : 0;
    return cel_step(call->context, bytes / CEL_BYTES_PER_STEP) &&
           cel_charge(call->context, cel_function_cost(cost, cel_size(a), cel_size(b)));
}

struct cel_value cel_function_call(
    struct cel_call *call, const struct cel_overload *const *overloads, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (fits(call, overloads[i]->signature)) {
            call->variant = overloads[i]->variant;
            return charge(call, overloads[i]->cost) ? overloads[i]->run(call) : cel_aborted();
        }
    }
    return cel_error("no such overload");
}

struct cel_value cel_function_compile_pattern(
    struct cel_context *context, struct cel_value pattern, struct cel_regex **out_regex)
{
    uint64_t steps = STEPS_PER_PATTERN + (uint64_t)pattern.count * STEPS_PER_INSTRUCTION;
    struct error error;
    enum err err;

    /* A Unicode class such as \pL expands to hundreds of ranges while the pattern is parsed. */
    for (size_t i = 1; i < pattern.count; i++) {
        steps += pattern.text[i - 1] == '\\' && (pattern.text[i] | 0x20) == 'p' ? 10000 : 0;
    }
    if (!cel_step(context, steps)) {
        return cel_aborted();
    }
    err = cel_regex_create(cel_bytes(pattern), out_regex, &error);
    if (err == ERR_TOO_BIG) {
        (void)meter_add(context->meter, CEL_RE2_MEMORY_MAX);
        return cel_abort(context, err,
            "regular expression size limit exceeded (limits: 2 MiB when compiled, 1000 levels)");
    }
    if (err != ERR_OK) {
        return cel_error_about(context, "invalid regular expression", bytes_of_string(error.text));
    }
    return cel_step(context, cel_regex_size(*out_regex) * STEPS_PER_INSTRUCTION) ? cel_bool(true)
                                                                                 : cel_aborted();
}

static uint64_t divide_up(uint64_t size, uint64_t divisor)
{
    return size == CEL_UNBOUNDED ? size : size / divisor + (size % divisor != 0);
}

uint64_t cel_function_cost(enum cel_cost cost, uint64_t a, uint64_t b)
{
    switch (cost) {
    case CEL_COST_SCAN:
        return divide_up(a, 10);
    case CEL_COST_REWRITE:
        return divide_up(a, 5);
    case CEL_COST_COMPARE:
        return divide_up(a < b ? a : b, 10);
    case CEL_COST_CONCAT:
        return divide_up(cel_cost_add(a, b), 10);
    case CEL_COST_SEARCH:
        return cel_cost_multiply(divide_up(a, 10), divide_up(b, 10));
    case CEL_COST_REGEX:
        return cel_cost_multiply(divide_up(cel_cost_add(a, 1), 10), divide_up(b, 4));
    case CEL_COST_LIST:
    case CEL_COST_RANGE:
        return a;
    case CEL_COST_MEMBER:
        return b;
    case CEL_COST_PAIRS:
        return cel_cost_add(1, cel_cost_multiply(a, b));
    case CEL_COST_SQUARE:
        return cel_cost_multiply(a, a);
    default:
        return 1;
    }
}

uint64_t cel_cost_add(uint64_t a, uint64_t b)
{
    return __builtin_add_overflow(a, b, &a) ? CEL_UNBOUNDED : a;
}

uint64_t cel_cost_multiply(uint64_t a, uint64_t b)
{
    return __builtin_mul_overflow(a, b, &a) ? CEL_UNBOUNDED : a;
}

enum cel_kind cel_signature_kind(char letter)
{
    static const uint8_t kinds[128] = {['b'] = CEL_BOOL,
        ['i'] = CEL_INT,
        ['u'] = CEL_UINT,
        ['d'] = CEL_DOUBLE,
        ['s'] = CEL_STRING,
        ['y'] = CEL_BYTES,
        ['t'] = CEL_TIMESTAMP,
        ['D'] = CEL_DURATION,
        ['T'] = CEL_TYPE,
        ['q'] = CEL_QUANTITY,
        ['U'] = CEL_URL,
        ['p'] = CEL_IP,
        ['c'] = CEL_CIDR,
        ['f'] = CEL_FORMAT,
        ['v'] = CEL_SEMVER,
        ['A'] = CEL_AUTHORIZER,
        ['P'] = CEL_PATH_CHECK,
        ['G'] = CEL_GROUP_CHECK,
        ['R'] = CEL_RESOURCE_CHECK,
        ['E'] = CEL_DECISION,
        ['L'] = CEL_LIST,
        ['M'] = CEL_MAP,
        ['O'] = CEL_OPTIONAL};

    return kinds[letter & 0x7f];
}

bool cel_kind_is_ordered(enum cel_kind kind)
{
    return (kind >= CEL_BOOL && kind <= CEL_BYTES) || kind == CEL_TIMESTAMP || kind == CEL_DURATION;
}

struct cel_value cel_function_order(const struct cel_call *call)
{
    int order = cel_compare(call->arguments[0], call->arguments[1]);

    cel_step(call->context, cel_compare_steps(call->arguments[0], call->arguments[1]));
    return call->variant == 0 ? cel_int(order) : cel_bool(order == call->variant);
}
