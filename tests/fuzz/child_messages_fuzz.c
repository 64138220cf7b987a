/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the agent's side of the channels to its long-lived children. The first byte selects the
 * child, and whether the rest is the raw stream, or a message's type and content.
 */
#include "agent/dns/child/dns_relay.h"
#include "agent/network/health/health_relay.h"
#include "agent/probes/probe_relay.h"
#include "base/trace.h"
#include "base/utf8.h"
#include "support/confinement/child_rig.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static void ignore(void *data, enum err result)
{
    (void)data, (void)result;
}

static void play(struct child_rig *rig, struct bytes input)
{
    const struct bytes stream = bytes_of(input.base + 1, input.size - 1);

    child_rig_run(rig, 10);
    CHECK(rig->child.link != NULL);
    if (input.base[0] & 4) {
        CHECK(env_stream_write(rig->child.stream, &stream, 1, ignore, NULL) == ERR_OK);
    } else {
        child_link_send(rig->child.link, input.base[1], bytes_of(input.base + 2, input.size - 2));
    }
    child_rig_run(rig, 100);
}

static void on_name_found(void *data, const struct ip *client, const char *name)
{
    (void)client;
    CHECK(dns_zone_find(dns_table_zone(data), name)->name == name);
}

static void fuzz_dns(struct child_rig *rig, struct bytes input)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE];
    struct dns_relay_options options = {
        .env = rig->env, .launcher = &rig->child.launcher, .on_name_found = on_name_found};
    struct buffer output = {.size_max = 16 << 20};
    struct metric_text text;
    struct dns_relay *relay;

    CHECK(dns_table_create(seed, "a", &options.table) == ERR_OK);
    options.data = options.table;
    CHECK(dns_relay_create(&options, &relay) == ERR_OK);
    CHECK(dns_relay_serve(relay, "node", 53, 53, NULL) == ERR_OK);
    play(rig, input);
    metric_text_init(&text, &output);
    dns_metrics_write(dns_relay_metrics(relay), &text);
    CHECK(utf8_is_valid(buffer_bytes(&output)));
    buffer_deinit(&output);
    dns_relay_destroy(&relay);
    dns_table_destroy(&options.table);
}

static void on_ended(void *data, enum err result, const char *text)
{
    CHECK(++*(int *)data == 1);
    CHECK(result < ERR_COUNT);
    CHECK(utf8_is_valid(bytes_of_string(text)));
}

static void fuzz_probes(struct child_rig *rig, struct bytes input)
{
    const struct doc doc = doc_object();
    const struct network_probe_request request = {.doc = &doc, .address = "node:80"};
    struct probe_relay *relay;
    struct probe_call *call;
    int ended = 0;

    CHECK(probe_relay_create(
              rig->env, &rig->child.launcher.child, (struct child_observer){0}, &relay) == ERR_OK);
    CHECK(probe_call_create(relay, &request, on_ended, &ended, &call) == ERR_OK);
    play(rig, input);
    probe_call_destroy(&call);
    probe_relay_destroy(&relay);
}

static void fuzz_health(struct child_rig *rig, struct bytes input)
{
    struct health_relay *relay;

    CHECK(health_relay_create(
              rig->env, &rig->child.launcher.child, (struct child_observer){0}, &relay) == ERR_OK);
    health_relay_set(relay, bytes_of_string("a/b"), 30000, 1);
    play(rig, input);
    health_relay_destroy(&relay);
}

static void on_traced(void *data, enum trace_level level, const char *line)
{
    (void)data, (void)level;
    CHECK(strchr(line, '\n') == NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static void (*const targets[])(struct child_rig *, struct bytes) = {
        fuzz_dns, fuzz_probes, fuzz_health, fuzz_dns};
    struct child_rig rig;

    if (size < 2) {
        return 0;
    }
    trace_set_sink(on_traced, NULL);
    child_rig_init(&rig, INLINE_SCRIPTED);
    targets[base[0] & 3](&rig, bytes_of(base, size));
    child_rig_deinit(&rig);
    return 0;
}
