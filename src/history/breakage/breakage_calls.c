/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the calls of a workload. Unlike in the analysis of a pod that already fails, a word counts
 * as a call only if it is clearly an address.
 */
#include "history/breakage/breakage_impl.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/pack.h"
#include "base/text_match.h"
#include "base/try.h"
#include "history/objects/config_references.h"
#include "history/objects/host_scan.h"
#include "history/objects/object_text.h"

enum { CALLS_MAX = 128, EVENTS_MAX = 256, SETTINGS_MAX = 512, PART_MIN = 4096 };

/* Bytes of a workload's configuration. An incidents query checks the traffic many times. */
enum { SCANNED_MAX = 4 << 20, TRAFFIC_SCANNED_MAX = 256 << 10 };

enum { EXCERPT_SHARE = 8 }; /* An excerpt takes at most this part of its object's size. */

#define MANY_SETTINGS "ports and overrides beyond 512 settings of a workload"

struct calls {
    struct breakage_state *state;
    const struct breakage_workload *workload;
    struct bytes source;
    bool is_fixed;              /* A container reads the source only when it starts. */
    const struct doc *settings; /* The variables (an array) or keys (an object) being scanned. */
    bool is_in_text;            /* The value being scanned has several lines. */
    size_t scanned;
    struct breakage_call items[CALLS_MAX];
    uint32_t count;
};

static bool has_call(const struct calls *calls, const struct breakage_call *call)
{
    for (uint32_t i = 0; i < calls->count; i++) {
        if (calls->items[i].port == call->port &&
            bytes_are_equal(calls->items[i].service, call->service)) {
            return true;
        }
    }
    return false;
}

static bool ends_with_any(struct bytes name, const char *const *words)
{
    for (; *words != NULL; words++) {
        size_t size = strlen(*words);

        if (name.size >= size &&
            text_is_alike(bytes_of(name.base + name.size - size, size), *words)) {
            return true;
        }
    }
    return false;
}

/* Whether the names are a pair such as DB_HOST and DB_PORT. */
static bool is_port_of(struct bytes host, struct bytes port)
{
    return host.size == port.size && ends_with_any(host, (const char *const[]){"host", NULL}) &&
           ends_with_any(port, (const char *const[]){"port", NULL}) &&
           memcmp(host.base, port.base, host.size - strlen("host")) == 0;
}

static bool is_backend(struct breakage_state *state, struct bytes service)
{
    return breakage_selects(state, breakage_get(state, service), state->breakage->subject);
}

/* The variable in `env` that overrides the key `name` of `envFrom`, or NULL. */
static const struct doc *find_override(const struct calls *calls, struct bytes name)
{
    uint32_t count = 0;

    FOR_EACH (container, GET_LIST(&calls->workload->pod.spec, PodSpec.containers)) {
        FOR_EACH (variable, GET_LIST(container, Container.env)) {
            if (calls->settings == NULL || !calls->is_fixed ||
                breakage_is_at_limit(
                    calls->state->breakage, count++ == SETTINGS_MAX, MANY_SETTINGS)) {
                return NULL;
            }
            if (bytes_are_equal(GET_TEXT(variable, EnvVar.name), name) &&
                HAS(container, Container.envFrom)) {
                return variable;
            }
        }
    }
    return NULL;
}

/* The port in the setting beside the host's setting `name`; 0 if there is none. */
static uint16_t find_port(const struct calls *calls, struct bytes name, struct bytes service)
{
    struct breakage *breakage = calls->state->breakage;
    const struct doc *settings = calls->settings;
    struct bytes text = BREAKAGE_NO_TEXT;
    uint64_t port;

    for (uint32_t i = 0; i < tree_count(settings) &&
                         !breakage_is_at_limit(breakage, i == SETTINGS_MAX, MANY_SETTINGS);
         i++) {
        if (settings->type == DOC_OBJECT && is_port_of(name, doc_key(&settings->members[i]))) {
            const struct doc *variable = find_override(calls, doc_key(&settings->members[i]));

            text = variable != NULL ? GET_TEXT(variable, EnvVar.value)
                                    : doc_bytes(&settings->members[i].value);
        } else if (settings->type == DOC_ARRAY &&
                   is_port_of(name, GET_TEXT(&settings->elements[i], EnvVar.name))) {
            text = GET_TEXT(&settings->elements[i], EnvVar.value);
        }
    }
    /* Beside a program's own name is the port on which it listens, not that of its Service. */
    return text_read_uint(text, &port) && port <= UINT16_MAX &&
                   !is_backend(&breakage->before, service) && !is_backend(&breakage->after, service)
               ? (uint16_t)port
               : 0;
}

/* Whether no variable or pattern supplies a part of `host`, which `rest` follows in `line`. */
static bool is_literal(struct bytes line, struct bytes host, struct bytes rest)
{
    const size_t next = text_begins(rest, ".") ? 1 : 0;

    return host.base[0] >= 'a' &&
           (host.base == line.base || strchr("$%*)}>", host.base[-1]) == NULL) &&
           (rest.size <= next || strchr("$%*{", rest.base[next]) == NULL);
}

static void scan_line(struct calls *calls, struct bytes name, struct bytes line)
{
    struct host_scan scan = {.text = line};
    struct host_mention mention;

    while (calls->count < CALLS_MAX && host_scan_next(&scan, &mention)) {
        struct breakage_call call = {calls->workload, .source = calls->source, .port = mention.port,
            .is_latent = calls->is_fixed, .is_in_text = calls->is_in_text};
        struct bytes rest = bytes_of(mention.host.base + mention.host.size,
                         line.size - (size_t)(mention.host.base - line.base) - mention.host.size),
                     word = {0};
        const bool is_address = mention.is_address || host_scan_is_setting(name);

        if (is_literal(line, mention.host, rest)) {
            call.host = mention.host;
        } else if (!text_begins(rest, ":")) {
            call.port = 0;
        }
        /* The user name in a URL is followed by "@". */
        (void)text_next(&rest, '/', &word);
        if (!text_contains(word, "@") && (is_address || text_contains(mention.host, ".svc"))) {
            call.service =
                breakage_resolve(calls->state, calls->workload->pod.namespace->name, mention.host);
        }
        /* No Service can have this key. */
        if (calls->state->breakage->request.is_dry_run && is_address &&
            breakage_lacks_namespace(calls->state, call.host)) {
            call.service = breakage_key(
                calls->state, KIND_SERVICE, calls->workload->pod.namespace->name, call.host);
        }
        if (call.service.size > 0 && call.port == 0 && mention.host.size == line.size) {
            call.port = find_port(calls, name, call.service);
        }
        if (call.service.size > 0 && !has_call(calls, &call)) {
            calls->items[calls->count++] = call;
        }
        name = mention.host;
    }
    (void)breakage_cut(
        calls->state->breakage, calls->count == CALLS_MAX, "calls of a workload beyond 128");
}

/* Take the next line that may have an address off `text`. Most lines of a file have none. */
static bool next_line(struct bytes name, struct bytes *text, struct bytes *out_line)
{
    const size_t hint = host_scan_is_setting(name) ? 0 : host_scan_find_hint(*text);
    const uint8_t *end;

    if (hint >= text->size) {
        return false;
    }
    end = memrchr(text->base, '\n', hint);
    if (end != NULL) {
        *text = bytes_of(end + 1, text->size - (size_t)(end + 1 - text->base));
    }
    return text_next(text, '\n', out_line);
}

static void scan_lines(struct calls *calls, struct bytes name, struct bytes text)
{
    for (struct bytes line; next_line(name, &text, &line);) {
        if (!text_begins(text_trim(line), "#") && !text_begins(text_trim(line), "//")) {
            scan_line(calls, name, line);
        }
    }
}

static void scan(struct calls *calls, struct bytes name, struct bytes text)
{
    static const char *const others[] = {"no_proxy", "image", "origins", "allowed_hosts", ".md",
        ".html", ".crt", ".key", ".pem", NULL};
    struct breakage *breakage = calls->state->breakage;
    const size_t size_max = breakage->request.is_traffic_only ? TRAFFIC_SCANNED_MAX : SCANNED_MAX;

    if (ends_with_any(name, others) ||
        breakage_is_at_limit(breakage, calls->scanned + text.size > size_max,
            "Service names in very large configuration files")) {
        return;
    }
    calls->scanned += text.size;
    calls->is_in_text = text_contains(text_trim(text), "\n");
    /* A large file that mentions a changed namespace mostly does so in few places. */
    for (size_t at = 0, size; at < text.size; at += size) {
        const uint8_t *end = text.size - at > PART_MIN ? memchr(text.base + at + PART_MIN, '\n',
                                                             text.size - at - PART_MIN)
                                                       : NULL;

        size = end != NULL ? (size_t)(end - text.base) + 1 - at : text.size - at;
        if (breakage_may_reach(breakage, bytes_of(text.base + at, size))) {
            scan_lines(calls, name, bytes_of(text.base + at, size));
        }
    }
}

static void scan_containers(struct calls *calls, const struct doc *containers)
{
    FOR_EACH (container, containers) {
        const struct doc *lists[] = {
            GET(container, Container.command), GET(container, Container.args)};

        calls->settings = GET(container, Container.env);
        FOR_EACH (variable, GET_LIST(container, Container.env)) {
            scan(calls, GET_TEXT(variable, EnvVar.name), GET_TEXT(variable, EnvVar.value));
        }
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
            FOR_EACH (word, lists[i]) {
                scan(calls, BREAKAGE_NO_TEXT,
                    object_text_of(word, &calls->state->breakage->scratch));
            }
        }
    }
}

/* The values of a large ConfigMap, without the lines that scan_lines() skips. It is cached with the
 * object, because incidents queries and dry runs check the same version many times. */
struct excerpt {
    struct object_derived derived;
    size_t size; /* 0 if too much would remain. */
    uint8_t packed[];
};

static void destroy_excerpt(struct object_derived *derived)
{
    free(derived);
}

/* An encrypted value is no string, so it fails here and is never cached. */
static enum err pack_excerpt(const struct object *object, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer lines = {.size_max = out->size_max};
    struct pack_reader reader;
    struct pack_writer writer;
    uint32_t count;

    pack_reader_init(&reader, object_peek_value(object, "data", NULL));
    count = pack_read_map(&reader, UINT32_MAX);
    pack_writer_init(&writer, out);
    pack_write_map(&writer, count);
    for (uint32_t i = 0; i < count && pack_reader_result(&reader) == ERR_OK; i++) {
        const struct bytes name = pack_read_str(&reader, SIZE_MAX);
        struct bytes text = pack_read_str(&reader, SIZE_MAX);

        if (text_contains(text, "\n")) {
            buffer_clear(&lines);
            for (struct bytes line; next_line(name, &text, &line);) {
                TRY(buffer_append(&lines, line.base, line.size));
                TRY(buffer_append(&lines, "\n", 1));
            }
            text = buffer_bytes(&lines);
        }
        pack_write_str(&writer, name);
        pack_write_str(&writer, text);
    }
    TRY(pack_reader_result(&reader));
    return pack_writer_result(&writer);
}

/* NULL without memory. */
static const struct excerpt *excerpt_of(struct object *object)
{
    AUTO(buffer_deinit)
    struct buffer packed = {.size_max = object_body(object).size / EXCERPT_SHARE};
    struct excerpt *excerpt = (struct excerpt *)object_derived(object);

    if (excerpt != NULL) {
        return excerpt;
    }
    if (pack_excerpt(object, &packed) != ERR_OK) {
        buffer_clear(&packed);
    }
    excerpt = malloc(sizeof *excerpt + packed.size);
    if (excerpt == NULL) {
        return NULL;
    }
    *excerpt = (struct excerpt){{destroy_excerpt}, packed.size};
    if (packed.size > 0) {
        memcpy(excerpt->packed, packed.base, packed.size);
    }
    return (const struct excerpt *)object_keep_derived(object, &excerpt->derived);
}

static struct doc read_values(struct breakage_state *state, struct bytes key, bool may_be_excerpt)
{
    struct object *object = may_be_excerpt ? object_map_get(view_map(state->view), key) : NULL;
    const struct excerpt *excerpt =
        object != NULL && object_body(object).size >= PART_MIN && breakage_get(state, key) != NULL
            ? excerpt_of(object)
            : NULL;
    struct doc values;

    return excerpt != NULL && excerpt->size > 0 &&
                   doc_msgpack_decode_borrowed(bytes_of(excerpt->packed, excerpt->size),
                       &state->breakage->scratch, &values, NULL) == ERR_OK
               ? values
               : breakage_values(state, key);
}

static void scan_config(struct calls *calls)
{
    struct config_references references = {.spec = &calls->workload->pod.spec};
    /* An excerpt does not show whether a line is a part of a text, which matters for a new call. */
    const bool needs_only_addresses = calls->state->breakage->request.is_traffic_only ||
                                      !breakage_may_reach(calls->state->breakage, BREAKAGE_NO_TEXT);
    struct doc values = doc_object();
    bool was_excerpt = false;

    (void)breakage_is_at_limit(
        calls->state->breakage, !config_references_find(&references), CONFIG_REFERENCES_TOO_MANY);
    for (uint32_t i = 0; i < references.count; i++) {
        const struct config_reference *reference = &references.items[i];
        struct bytes key = breakage_key(
            calls->state, reference->kind, calls->workload->pod.namespace->name, reference->name);
        /* In a host's setting, every line counts. */
        const bool may_be_excerpt = needs_only_addresses && reference->kind == KIND_CONFIG_MAP &&
                                    !host_scan_is_setting(reference->alias);

        if (!bytes_are_equal(key, calls->source) || may_be_excerpt != was_excerpt) {
            values = read_values(calls->state, key, may_be_excerpt);
        }
        was_excerpt = may_be_excerpt;
        calls->source = key;
        calls->settings = reference->key.size == 0 ? &values : NULL;
        calls->is_fixed = !reference->is_live;
        for (uint32_t j = 0; j < tree_count(&values); j++) {
            struct bytes name = doc_key(&values.members[j]);
            uint32_t count = calls->count;

            if (reference->key.size == 0 || bytes_are_equal(reference->key, name)) {
                scan(calls, reference->alias.size > 0 ? reference->alias : name,
                    doc_bytes(&values.members[j].value));
            }
            if (calls->count > count && find_override(calls, name) != NULL) {
                calls->count = count;
            }
        }
    }
    calls->is_fixed = false;
    calls->settings = NULL;
}

/* Scan the DNS lookups that node agents reported for the pods' present controller. */
static void scan_lookups(struct calls *calls)
{
    struct breakage_state *state = calls->state;
    struct object_key own = objects_parts(state->breakage->subject);
    bool is_deployment = calls->workload->kind == KIND_DEPLOYMENT;
    struct objects_cursor cursor = {
        .range = objects_events(own.namespace, own.name, is_deployment ? '-' : '.')};
    const struct object *event;
    uint32_t count = 0;

    object_map_seek(
        &cursor.cursor, view_map(state->view), object_key_bytes_of(&cursor.range.begin));
    while ((event = objects_next(&cursor)) != NULL) {
        const struct object *set;
        struct object_owner owner;
        struct doc doc;

        if (!text_contains(object_body(event), "ServiceLookup")) {
            continue;
        }
        if (breakage_is_at_limit(
                state->breakage, count++ == EVENTS_MAX, "a workload's DNS lookups beyond 256")) {
            return;
        }
        doc = objects_doc(event, &state->breakage->scratch);
        set = breakage_get(state, breakage_key(state, KIND_REPLICA_SET, own.namespace,
                                      GET_TEXT(&doc, Event.involvedObject.name)));
        if (!is_deployment ||
            (set != NULL && object_peek_int(set, "spec", "replicas") > 0 &&
                object_peek_controller(set, &owner) && bytes_are_equal(owner.name, own.name))) {
            calls->source = object_key_encoded(event);
            scan(calls, BREAKAGE_NO_TEXT, GET_TEXT(&doc, Event.message));
        }
    }
}

static void find_calls(struct calls *calls)
{
    if (calls->workload != NULL) {
        scan_containers(calls, GET(&calls->workload->pod.spec, PodSpec.containers));
        scan_containers(calls, GET(&calls->workload->pod.spec, PodSpec.initContainers));
        scan_config(calls);
    }
}

/* Whether the workload no longer has the address of a Service that it had. */
static bool has_lost_address(const struct calls *earlier, const struct calls *calls)
{
    for (uint32_t i = 0; i < earlier->count; i++) {
        if (breakage_get(earlier->state, earlier->items[i].service) != NULL &&
            !has_call(calls, &earlier->items[i])) {
            return true;
        }
    }
    return false;
}

/* Whether the change leaves the pods running. Reloader restarts those that ask for it. */
static bool keeps_pods(
    const struct breakage_workload *before, const struct breakage_workload *after)
{
    return before != NULL && after->kind != KIND_CRON_JOB && after->kind != KIND_JOB &&
           doc_is_equal(&before->template, &after->template) &&
           !text_contains(object_body(after->object), "reloader.stakater.com/");
}

/* Running pods still use an address that the change replaces in a ConfigMap or Secret. */
static void check_stale_calls(const struct calls *earlier, const struct calls *calls)
{
    bool has_new = false;

    for (uint32_t i = 0; i < calls->count; i++) {
        has_new |= calls->items[i].is_latent && !has_call(earlier, &calls->items[i]);
    }
    for (uint32_t i = 0; has_new && i < earlier->count; i++) {
        struct breakage_call call = earlier->items[i];

        if (call.is_latent && !has_call(calls, &call) &&
            breakage_existed(calls->state, call.service)) {
            call.caller = calls->workload;
            call.is_latent = false;
            breakage_check_call(calls->state, call);
        }
    }
}

/* Policies do not apply to the DNS server that is built into the agents. */
static bool has_dns_pods(struct breakage_state *state)
{
    const struct object *service =
        breakage_get(state, breakage_key(state, KIND_SERVICE, bytes_of_string("kube-system"),
                                bytes_of_string("kube-dns")));

    return service != NULL && object_peek_has(service, "spec", "selector");
}

void breakage_check_calls(struct breakage_state *state, const struct breakage_workload *workload)
{
    struct breakage *breakage = state->breakage;
    struct calls calls = {.state = state, .workload = workload},
                 earlier = {.state = &breakage->before};
    uint32_t configured;
    bool is_readdressed;

    find_calls(&calls);
    configured = calls.count;
    if (breakage->request.before == NULL || state == earlier.state) {
        earlier.count = calls.count;
        memcpy(earlier.items, calls.items, calls.count * sizeof calls.items[0]);
    } else if (calls.count > 0) {
        earlier.workload = breakage_workload(earlier.state, breakage->subject);
        find_calls(&earlier);
    }
    is_readdressed = has_lost_address(&earlier, &calls);
    if (!is_readdressed) {
        scan_lookups(&calls);
    } else if (!breakage->request.is_traffic_only && keeps_pods(earlier.workload, workload)) {
        check_stale_calls(&earlier, &calls);
    }
    for (uint32_t i = 0; i < calls.count; i++) {
        struct breakage_call call = calls.items[i];
        bool is_new = !has_call(&earlier, &call),
             exists = breakage_get(state, call.service) != NULL;
        bool is_secret = call.source.size > 0 && objects_kind(call.source) == KIND_SECRET;

        call.is_latent &= is_new;
        /* An unknown name may be optional or external, unless it has replaced a known one. One from
         * a Secret is never shown. */
        if (!exists && !breakage_existed(state, call.service) &&
            !(is_new && is_readdressed && !is_secret) &&
            !(state == earlier.state && breakage_get(&breakage->after, call.service) != NULL)) {
            if (is_new && !is_secret && i < configured && breakage->request.is_dry_run) {
                breakage_check_address(state, &call);
            }
            continue;
        }
        breakage_check_call(state, call);
        if (exists && has_dns_pods(state) &&
            !service_path_resolves(&workload->pod, &breakage->scratch)) {
            breakage_report(state,
                (struct breakage_finding){.check = "ClosedDNS",
                    .is_inferred = true,
                    .is_uncertain =
                        breakage->request.is_dry_run &&
                        breakage_has_plugin_policies(state, workload->pod.namespace->name),
                    .evidence = {call.source,
                        breakage_key(state, KIND_NETWORK_POLICY, workload->pod.namespace->name,
                            bytes_of_string("-"))}},
                "no network policy allows its DNS lookups on port 53");
        }
    }
}
