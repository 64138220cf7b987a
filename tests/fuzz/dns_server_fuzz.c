/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster DNS server, its forwarder and its cache, between a pod and upstream resolvers that
 * may both send anything. Each part is a step: see run_step(). Afterwards it still answers. */
#include "agent/dns/dns_server.h"
#include "base/check.h"
#include "support/dns_rig.h"
#include "support/fuzzing/fuzz_input.h"
#include "support/fuzzing/fuzz_world.h"

#define SERVICE "{kind: Service, metadata: {namespace: default, name: "
#define SERVER "node:53"
#define RESOLVER "node:5353"

enum { STEPS_MAX = 32, STEP_MS = 5, ID_SIZE = 2, HEADER_SIZE = 12, WAIT_UNIT_MS = 100 };

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

struct rig {
    struct fuzz_world world;
    struct dns_forwarder *forwarder;
    struct dns_server *server;
    struct env_udp *pod_udp, *resolver_udp;
    struct env_stream *pod_stream, *resolver_stream;
    struct env_listener *resolver_listener;
    struct env_peer asker; /* The source and ID of the last forwarded query. */
    uint8_t id[ID_SIZE];
    bool is_asked;
    unsigned replies;
};

static const struct dns_table *table(void)
{
    static struct dns_rig names;

    if (names.table == NULL) {
        dns_rig_init(&names);
        dns_rig_set(&names, SERVICE "web}, spec: {clusterIP: 10.96.0.7, ports: [{name: http, "
                                    "port: 80, protocol: TCP}]}}");
        dns_rig_set(&names, SERVICE "ext}, spec: {type: ExternalName, externalName: a.test}}");
    }
    return names.table;
}

static void on_reply(void *data, const struct env_peer *from, struct bytes message)
{
    (void)from;
    CHECK(message.size >= HEADER_SIZE);
    CHECK((message.base[2] & 0x80) != 0); /* It is marked as a response. */
    ((struct rig *)data)->replies++;
}

static void on_forwarded(void *data, const struct env_peer *from, struct bytes message)
{
    struct rig *rig = data;

    CHECK(message.size >= HEADER_SIZE);
    rig->asker = *from;
    rig->is_asked = true;
    memcpy(rig->id, message.base, ID_SIZE);
}

static void on_resolver_accepted(void *data, struct env_stream *stream)
{
    struct rig *rig = data;

    env_stream_destroy(&rig->resolver_stream);
    rig->resolver_stream = stream;
    fuzz_stream_read(stream, NULL);
}

static void send_framed(struct env_stream *stream, struct bytes message)
{
    const uint8_t length[] = {(uint8_t)(message.size >> 8), (uint8_t)message.size};

    fuzz_stream_send(stream, bytes_of(length, sizeof length));
    fuzz_stream_send(stream, message);
}

/* The ID is random, so the input has only the rest of a reply. */
static void send_reply(struct rig *rig, struct bytes rest, bool is_stream)
{
    uint8_t message[ENV_DATAGRAM_MAX];

    if (!rig->is_asked || rest.size > sizeof message - ID_SIZE) {
        return;
    }
    memcpy(message, rig->id, ID_SIZE);
    memcpy(message + ID_SIZE, rest.base, rest.size);
    if (is_stream) {
        send_framed(rig->resolver_stream, bytes_of(message, ID_SIZE + rest.size));
    } else {
        env_udp_send(rig->resolver_udp, &rig->asker, bytes_of(message, ID_SIZE + rest.size));
    }
}

static void set_resolvers(struct rig *rig, unsigned count)
{
    static const char *const addresses[] = {
        RESOLVER, "node:1", RESOLVER, "unknown:53", RESOLVER, RESOLVER};

    dns_forwarder_set_resolvers(
        rig->forwarder, addresses, count % (sizeof addresses / sizeof addresses[0] + 1));
}

static void run_step(struct rig *rig, struct bytes step)
{
    switch (fuzz_input_byte(&step)) {
    case 'q': /* The pod sends a query over UDP, ... */
        env_udp_send(rig->pod_udp, NULL, step);
        break;
    case 'Q': /* ... over TCP, ... */
        send_framed(rig->pod_stream, step);
        break;
    case 'B': /* ... or any bytes. */
        fuzz_stream_send(rig->pod_stream, step);
        break;
    case 'c':
        env_stream_destroy(&rig->pod_stream);
        rig->pod_stream = fuzz_stream_open(rig->world.env, SERVER, NULL);
        break;
    case 'r': /* The resolver replies over UDP, ... */
        send_reply(rig, step, false);
        break;
    case 'R': /* ... over TCP, ... */
        send_reply(rig, step, true);
        break;
    case 'b': /* ... or sends any bytes. */
        fuzz_stream_send(rig->resolver_stream, step);
        break;
    case 'e': /* An empty datagram is how a closed port shows. */
        if (rig->is_asked) {
            env_udp_send(rig->resolver_udp, &rig->asker, bytes_of_string(""));
        }
        break;
    case 'x':
        env_stream_destroy(&rig->resolver_stream);
        break;
    case 'n':
        set_resolvers(rig, fuzz_input_byte(&step));
        break;
    default:
        fuzz_world_run(&rig->world, (uint64_t)fuzz_input_byte(&step) * WAIT_UNIT_MS);
    }
    fuzz_world_run(&rig->world, STEP_MS);
}

static void rig_init(struct rig *rig)
{
    struct dns_server_options options = {.address = SERVER, .table = table()};
    struct env *env;

    fuzz_world_init(&rig->world);
    env = options.env = rig->world.env;
    CHECK(env_udp_bind(env, RESOLVER, on_forwarded, rig, &rig->resolver_udp, NULL) == ERR_OK);
    CHECK(env_listen(env, RESOLVER, on_resolver_accepted, rig, &rig->resolver_listener, NULL) ==
          ERR_OK);
    CHECK(dns_forwarder_create(env, &rig->forwarder) == ERR_OK);
    set_resolvers(rig, 1);
    options.forwarder = rig->forwarder;
    CHECK(dns_server_create(&options, &rig->server, NULL) == ERR_OK);
    CHECK(env_udp_connect(env, SERVER, on_reply, rig, &rig->pod_udp, NULL) == ERR_OK);
    rig->pod_stream = fuzz_stream_open(env, SERVER, NULL);
}

static void rig_deinit(struct rig *rig)
{
    dns_server_destroy(&rig->server);
    dns_forwarder_destroy(&rig->forwarder);
    env_udp_destroy(&rig->pod_udp);
    env_udp_destroy(&rig->resolver_udp);
    env_stream_destroy(&rig->pod_stream);
    env_stream_destroy(&rig->resolver_stream);
    env_listener_destroy(&rig->resolver_listener);
    fuzz_world_deinit(&rig->world);
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static const char query[] =
        "qid\1\0\0\1\0\0\0\0\0\0\3web\7default\3svc\7cluster\5local\0\0\1\0\1";
    struct bytes rest = bytes_of(base, size), step;
    struct rig rig = {0};

    rig_init(&rig);
    for (int i = 0; i < STEPS_MAX && fuzz_input_next(&rest, &step); i++) {
        run_step(&rig, step);
    }
    rig.replies = 0;
    run_step(&rig, bytes_of(query, sizeof query - 1));
    CHECK(rig.replies > 0);
    rig_deinit(&rig);
    return 0;
}
