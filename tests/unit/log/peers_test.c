/* SPDX-License-Identifier: Apache-2.0 */
#include "log/peers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/trace.h"
#include "support/link_pair.h"
#include "support/posix_world.h"

enum { NODES_MAX = 3, ACCEPTED_MAX = 64 };

/* A server: it listens, and hands what it accepts to its peers. */
struct node {
    struct posix_world *world;
    uint64_t id;
    char address[ENV_ADDRESS_MAX]; /* The same after a restart. */
    struct tls_context *tls;
    struct env_listener *listener;
    struct peers *peers;
    struct link *accepted[ACCEPTED_MAX]; /* Not adopted yet. */
    bool is_judging;                     /* Refuse whom the peers do not welcome. */
    int ups;
    int downs;
    int gones;
    int frames;
    uint64_t from;   /* Who sent the last frame. */
    uint64_t sum;    /* Of the numbers in the frames. */
    uint64_t last;   /* Number in the last frame. */
    bool is_ordered; /* The numbers only grew. */
    void (*on_happened)(struct node *node);
};

struct cluster {
    struct posix_world world;
    struct node nodes[NODES_MAX];
    bool is_sealed;
};

static void happen(struct node *node)
{
    if (node->on_happened != NULL) {
        node->on_happened(node);
    }
}

static void on_peer_frame(void *data, uint64_t id, struct frame *frame)
{
    struct node *node = data;
    struct bytes payload = frame_payload(frame);
    uint64_t number = bytes_get_u64(payload.base);

    node->is_ordered = node->is_ordered && number > node->last;
    node->last = number;
    node->sum += number;
    node->from = id;
    node->frames++;
    happen(node);
}

static void on_peer_up(void *data, uint64_t id)
{
    struct node *node = data;

    (void)id;
    node->ups++;
    happen(node);
}

static void on_peer_down(void *data, uint64_t id, bool is_gone)
{
    struct node *node = data;

    (void)id;
    node->downs++;
    node->gones += is_gone ? 1 : 0;
    happen(node);
}

static const struct peers_callbacks peers_callbacks = {on_peer_frame, on_peer_up, on_peer_down};

static struct link **slot_of(struct node *node, const struct link *link)
{
    for (int i = 0; i < ACCEPTED_MAX; i++) {
        if (node->accepted[i] == link) {
            return &node->accepted[i];
        }
    }
    fail_msg("no such link");
    return NULL;
}

static void on_link_ready(void *data, struct link *link, const struct link_hello *hello)
{
    struct node *node = data;

    (void)hello;
    *slot_of(node, link) = NULL;
    peers_adopt(node->peers, link);
}

static void on_link_frame(void *data, struct link *link, struct frame *frame)
{
    (void)data;
    (void)link;
    (void)frame;
    fail_msg("a link that was adopted delivers to the peers");
}

static void on_link_closed(void *data, struct link *link, const struct error *error)
{
    (void)error;
    link_destroy(slot_of(data, link), false);
}

static bool is_link_accepted(void *data, const struct link_hello *hello,
    const struct pki_identity *identity, struct error *error)
{
    struct node *node = data;

    (void)identity;
    (void)error;
    return !node->is_judging || peers_is_welcome(node->peers, hello->server_id);
}

static const struct link_hello *own_hello(const struct node *node)
{
    static struct link_hello hello;

    hello = (struct link_hello){.server_id = node->id};
    for (unsigned i = 0; i < 16; i++) {
        hello.cluster_id[i] = (uint8_t)(i * 0x11); /* CREDENTIALS_CLUSTER */
    }
    snprintf(hello.address, sizeof hello.address, "%s", node->address);
    return &hello;
}

static void on_accepted(void *data, struct env_stream *stream)
{
    struct node *node = data;
    struct link_options options = {.tls = node->tls,
        .hello = *own_hello(node),
        .is_accepted = is_link_accepted,
        .callbacks = {on_link_ready, on_link_frame, on_link_closed},
        .data = node,
        .hub = peers_hub(node->peers)};

    assert_int_equal(link_accept(node->world->env, stream, &options, slot_of(node, NULL)), ERR_OK);
}

static void start_node(struct node *node)
{
    struct error error = {0};
    struct peers_options options = {
        .id = node->id, .tls = node->tls, .callbacks = peers_callbacks, .data = node};

    assert_int_equal(
        env_listen(node->world->env, node->address, on_accepted, node, &node->listener, &error),
        ERR_OK);
    snprintf(node->address, sizeof node->address, "%s", env_listener_address(node->listener));
    options.address = node->address;
    memcpy(options.cluster_id, own_hello(node)->cluster_id, 16);
    assert_int_equal(peers_create(node->world->env, &options, &node->peers), ERR_OK);
}

/* As if the process had gone: all of its connections are closed. */
static void stop_node(struct node *node)
{
    env_listener_destroy(&node->listener);
    for (int i = 0; i < ACCEPTED_MAX; i++) {
        link_destroy(&node->accepted[i], false);
    }
    peers_destroy(&node->peers);
}

static void init(struct cluster *cluster, bool is_sealed)
{
    *cluster = (struct cluster){.is_sealed = is_sealed};
    posix_world_init(&cluster->world);
    for (unsigned i = 0; i < NODES_MAX; i++) {
        struct node *node = &cluster->nodes[i];

        node->world = &cluster->world;
        node->id = i + 1;
        node->is_ordered = true;
        snprintf(node->address, sizeof node->address, "127.0.0.1:0");
        if (is_sealed) {
            node->tls = link_pair_context(HOLDER_SERVER, node->id, false);
        }
        start_node(node);
    }
}

static void deinit(struct cluster *cluster)
{
    for (int i = 0; i < NODES_MAX; i++) {
        stop_node(&cluster->nodes[i]);
        tls_context_destroy(&cluster->nodes[i].tls);
    }
    posix_world_deinit(&cluster->world);
}

static void introduce(struct cluster *cluster, int who, int to_whom)
{
    assert_int_equal(peers_set(cluster->nodes[to_whom].peers, cluster->nodes[who].id,
                         cluster->nodes[who].address),
        ERR_OK);
}

static void introduce_all(struct cluster *cluster, int count)
{
    for (int i = 0; i < count; i++) {
        for (int j = 0; j < count; j++) {
            introduce(cluster, i, j);
        }
    }
    for (int i = 0; i < count; i++) {
        posix_world_run_until(&cluster->world, &cluster->nodes[i].ups, count - 1);
    }
}

static bool send_number(struct node *node, uint64_t to, uint64_t number)
{
    uint8_t payload[100] = {0};
    struct bytes part = bytes_of(payload, sizeof payload);

    bytes_put_u64(payload, number);
    return peers_send(node->peers, to, FRAME_PROPOSE, &part, 1);
}

static void every_server_reaches_every_other(void **cmocka_state)
{
    (void)cmocka_state;
    for (int is_sealed = 0; is_sealed < 2; is_sealed++) {
        struct cluster cluster;
        struct peers_stat stat;

        init(&cluster, is_sealed);
        assert_false(send_number(&cluster.nodes[0], 2, 1));
        introduce_all(&cluster, 3);
        for (uint64_t i = 0; i < 3; i++) {
            for (uint64_t to = 1; to <= 3; to++) {
                assert_int_equal(peers_is_up(cluster.nodes[i].peers, to), to != i + 1);
                assert_int_equal(send_number(&cluster.nodes[i], to, i + 1), to != i + 1);
            }
        }
        for (int i = 0; i < 3; i++) {
            posix_world_run_until(&cluster.world, &cluster.nodes[i].frames, 2);
            assert_int_equal(cluster.nodes[i].sum, 6 - (i + 1));
            assert_int_equal(peers_queued(cluster.nodes[i].peers, 1 + (i + 1) % 3), 0);
        }
        peers_stat(cluster.nodes[0].peers, &stat);
        assert_int_equal(stat.frames_sent, 2);
        assert_int_equal(stat.frames_received, 2);
        assert_int_equal(stat.frames_dropped, 2);
        assert_int_equal(stat.bytes_sent, 200);
        assert_int_equal(stat.bytes_received, 200);
        assert_true(stat.connects >= 2); /* An attempt that took too long was repeated. */
        deinit(&cluster);
    }
}

static void frames_keep_their_order(void **cmocka_state)
{
    struct cluster cluster;
    const int count = 5000;

    (void)cmocka_state;
    init(&cluster, true);
    introduce_all(&cluster, 2);
    for (int i = 0; i < count; i++) {
        assert_true(send_number(&cluster.nodes[0], 2, (uint64_t)i + 1));
    }
    posix_world_run_until(&cluster.world, &cluster.nodes[1].frames, count);
    assert_true(cluster.nodes[1].is_ordered);
    assert_int_equal(cluster.nodes[1].from, 1);
    deinit(&cluster);
}

static void a_server_that_has_gone_is_reported_gone_and_found_again(void **cmocka_state)
{
    (void)cmocka_state;
    for (int is_sealed = 0; is_sealed < 2; is_sealed++) {
        struct cluster cluster;
        struct node *stays = &cluster.nodes[0];
        struct node *goes = &cluster.nodes[1];

        init(&cluster, is_sealed);
        introduce_all(&cluster, 2);
        stop_node(goes);
        /* Both connections were closed, and a new one is refused: that is not told again. */
        posix_world_run_until(&cluster.world, &stays->gones, 2);
        posix_world_run_for(&cluster.world, 300);
        assert_int_equal(stays->gones, 2);
        assert_int_equal(stays->downs, 2);
        assert_false(peers_is_up(stays->peers, 2));
        assert_false(send_number(stays, 2, 1));
        start_node(goes);
        goes->ups = 0;
        introduce(&cluster, 0, 1);
        posix_world_run_until(&cluster.world, &stays->ups, 2);
        posix_world_run_until(&cluster.world, &goes->ups, 1);
        assert_true(send_number(stays, 2, 7));
        assert_true(send_number(goes, 1, 8));
        posix_world_run_until(&cluster.world, &goes->frames, 1);
        posix_world_run_until(&cluster.world, &stays->frames, 1);
        assert_int_equal(stays->downs, 2);
        deinit(&cluster);
    }
}

static void a_server_that_was_never_there_is_reported_gone_once(void **cmocka_state)
{
    struct cluster cluster;

    (void)cmocka_state;
    init(&cluster, true);
    stop_node(&cluster.nodes[1]);
    introduce(&cluster, 1, 0);
    posix_world_run_until(&cluster.world, &cluster.nodes[0].gones, 1);
    posix_world_run_for(&cluster.world, 200);
    assert_int_equal(cluster.nodes[0].downs, 1);
    assert_int_equal(cluster.nodes[0].ups, 0);
    deinit(&cluster);
}

static void an_unknown_server_is_refused(void **cmocka_state)
{
    (void)cmocka_state;
    for (int is_judging = 0; is_judging < 2; is_judging++) {
        struct cluster cluster;

        init(&cluster, true);
        cluster.nodes[1].is_judging = is_judging;
        introduce(&cluster, 1, 0);
        posix_world_run_until(&cluster.world, &cluster.nodes[0].downs, 1);
        assert_int_equal(cluster.nodes[1].frames, 0);
        assert_int_equal(cluster.nodes[1].ups, 0);
        assert_int_equal(cluster.nodes[0].ups, 0);
        assert_false(peers_is_welcome(cluster.nodes[1].peers, 1));
        /* Once it is known it is let in. */
        introduce(&cluster, 0, 1);
        posix_world_run_until(&cluster.world, &cluster.nodes[1].ups, 1);
        while (!send_number(&cluster.nodes[0], 2, 3)) {
            posix_world_run_for(&cluster.world, 1);
        }
        posix_world_run_until(&cluster.world, &cluster.nodes[1].frames, 1);
        deinit(&cluster);
    }
}

static void while_open_a_guest_is_let_in_and_answered(void **cmocka_state)
{
    struct cluster cluster;
    struct node *joins = &cluster.nodes[2];

    (void)cmocka_state;
    init(&cluster, true);
    joins->is_judging = true;
    peers_set_open(joins->peers, true);
    introduce(&cluster, 2, 0);
    introduce(&cluster, 2, 1);
    posix_world_run_until(&cluster.world, &cluster.nodes[0].ups, 1);
    posix_world_run_until(&cluster.world, &cluster.nodes[1].ups, 1);
    assert_true(send_number(&cluster.nodes[0], 3, 5));
    posix_world_run_until(&cluster.world, &joins->frames, 1);
    posix_world_run_until(&cluster.world, &joins->ups, 2);
    assert_true(send_number(joins, 1, 6));
    posix_world_run_until(&cluster.world, &cluster.nodes[0].frames, 1);
    /* The members are known now, and server 2 is not among them. */
    introduce(&cluster, 0, 2);
    peers_set_open(joins->peers, false);
    assert_true(peers_is_up(joins->peers, 1));
    assert_false(peers_is_up(joins->peers, 2));
    assert_true(peers_is_welcome(joins->peers, 1));
    assert_false(peers_is_welcome(joins->peers, 2));
    posix_world_run_until(&cluster.world, &cluster.nodes[1].gones, 1);
    assert_true(send_number(&cluster.nodes[0], 3, 7));
    posix_world_run_until(&cluster.world, &joins->frames, 2);
    deinit(&cluster);
}

static void a_new_address_is_followed(void **cmocka_state)
{
    struct cluster cluster;

    (void)cmocka_state;
    init(&cluster, false);
    introduce_all(&cluster, 2);
    stop_node(&cluster.nodes[1]);
    snprintf(cluster.nodes[1].address, ENV_ADDRESS_MAX, "127.0.0.1:0");
    start_node(&cluster.nodes[1]);
    introduce(&cluster, 0, 1);
    introduce(&cluster, 1, 0);
    posix_world_run_until(&cluster.world, &cluster.nodes[0].ups, 2);
    introduce(&cluster, 1, 0);
    assert_true(peers_is_up(cluster.nodes[0].peers, 2));
    deinit(&cluster);
}

static void an_outdated_address_gives_way_to_the_announced_one(void **cmocka_state)
{
    struct cluster cluster;

    (void)cmocka_state;
    init(&cluster, true);
    introduce_all(&cluster, 2);
    stop_node(&cluster.nodes[2]);
    assert_int_equal(peers_set(cluster.nodes[0].peers, 2, cluster.nodes[2].address), ERR_OK);
    posix_world_run_until(&cluster.world, &cluster.nodes[0].ups, 2);
    assert_true(send_number(&cluster.nodes[0], 2, 1));
    posix_world_run_until(&cluster.world, &cluster.nodes[1].frames, 1);
    deinit(&cluster);
}

static void another_server_at_the_address_is_not_taken_for_it(void **cmocka_state)
{
    struct cluster cluster;

    (void)cmocka_state;
    init(&cluster, true);
    introduce(&cluster, 0, 1);
    assert_int_equal(peers_set(cluster.nodes[0].peers, 3, cluster.nodes[1].address), ERR_OK);
    posix_world_run_until(&cluster.world, &cluster.nodes[0].downs, 1);
    assert_int_equal(cluster.nodes[0].ups, 0);
    assert_int_equal(cluster.nodes[0].gones, 0);
    deinit(&cluster);
}

static void a_newer_connection_takes_the_place_of_the_older(void **cmocka_state)
{
    struct cluster cluster;
    struct peers *twin;
    struct node *node = &cluster.nodes[0];
    struct peers_options options = {.id = 2, .callbacks = peers_callbacks};
    struct node other = {.world = &cluster.world, .id = 2, .is_ordered = true};

    (void)cmocka_state;
    init(&cluster, false);
    introduce_all(&cluster, 2);
    assert_true(send_number(&cluster.nodes[1], 1, 1));
    posix_world_run_until(&cluster.world, &node->frames, 1);
    /* A second process with the identity of server 2. */
    options.address = cluster.nodes[1].address;
    options.data = &other;
    memcpy(options.cluster_id, own_hello(node)->cluster_id, 16);
    assert_int_equal(peers_create(cluster.world.env, &options, &twin), ERR_OK);
    assert_int_equal(peers_set(twin, 1, node->address), ERR_OK);
    posix_world_run_until(&cluster.world, &other.ups, 1);
    /* The older one is closed; that was our own doing. */
    posix_world_run_until(&cluster.world, &cluster.nodes[1].gones, 1);
    assert_int_equal(node->downs, 0);
    peers_destroy(&twin);
    deinit(&cluster);
}

static void images_have_a_connection_of_their_own(void **cmocka_state)
{
    struct cluster cluster;
    uint8_t payload[100] = {9};
    struct bytes part = bytes_of(payload, sizeof payload);
    struct peers_stat stat;

    (void)cmocka_state;
    init(&cluster, true);
    assert_false(peers_send_image(cluster.nodes[0].peers, 2, FRAME_IMAGE_CHUNK, &part, 1));
    introduce_all(&cluster, 2);
    assert_false(peers_send_image(cluster.nodes[0].peers, 2, FRAME_IMAGE_CHUNK, &part, 1));
    while (!peers_send_image(cluster.nodes[0].peers, 2, FRAME_IMAGE_CHUNK, &part, 1)) {
        posix_world_run_for(&cluster.world, 1);
    }
    posix_world_run_until(&cluster.world, &cluster.nodes[1].frames, 1);
    peers_stat(cluster.nodes[0].peers, &stat);
    assert_int_equal(stat.connects, 2);
    assert_int_equal(cluster.nodes[1].downs, 0);
    deinit(&cluster);
}

static void forget_everybody(struct node *node)
{
    node->on_happened = NULL;
    for (uint64_t id = 1; id <= NODES_MAX; id++) {
        peers_remove(node->peers, id);
    }
    node->frames += 100;
}

static void destroy_peers(struct node *node)
{
    node->on_happened = NULL;
    env_listener_destroy(&node->listener);
    for (int i = 0; i < ACCEPTED_MAX; i++) {
        link_destroy(&node->accepted[i], false);
    }
    peers_destroy(&node->peers);
    node->frames += 100;
}

static void peers_may_be_removed_and_destroyed_in_their_callbacks(void **cmocka_state)
{
    static void (*const acts[])(struct node * node) = {forget_everybody, destroy_peers};

    (void)cmocka_state;
    for (size_t act = 0; act < 2; act++) {
        for (int moment = 0; moment < 3; moment++) {
            struct cluster cluster;
            struct node *node = &cluster.nodes[0];

            init(&cluster, true);
            if (moment == 0) { /* on_up */
                node->on_happened = acts[act];
                introduce(&cluster, 0, 1);
                introduce(&cluster, 1, 0);
            } else {
                introduce_all(&cluster, 2);
                node->on_happened = acts[act];
            }
            if (moment == 1) { /* on_frame */
                for (uint64_t i = 1; i < 1000; i++) {
                    assert_true(send_number(&cluster.nodes[1], 1, i));
                }
            } else if (moment == 2) { /* on_down */
                stop_node(&cluster.nodes[1]);
            }
            posix_world_run_until(&cluster.world, &node->frames, 100);
            posix_world_run_for(&cluster.world, 30);
            assert_true(node->frames <= 101);
            deinit(&cluster);
        }
    }
}

static void there_is_a_limit_to_the_servers(void **cmocka_state)
{
    struct cluster cluster;
    struct node *node = &cluster.nodes[0];

    (void)cmocka_state;
    init(&cluster, false);
    assert_int_equal(peers_set(node->peers, node->id, node->address), ERR_OK);
    assert_false(peers_is_up(node->peers, node->id));
    for (uint64_t id = 2; id < 2 + PEERS_MAX; id++) {
        assert_int_equal(peers_set(node->peers, id, cluster.nodes[1].address), ERR_OK);
    }
    assert_int_equal(peers_set(node->peers, 2 + PEERS_MAX, cluster.nodes[1].address), ERR_TOO_MANY);
    peers_remove(node->peers, 5);
    assert_int_equal(peers_set(node->peers, 2 + PEERS_MAX, cluster.nodes[1].address), ERR_OK);
    deinit(&cluster);
}

static void on_traced(void *data, enum trace_level level, const char *line)
{
    (void)data;
    (void)level;
    (void)line;
}

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    trace_set_sink(on_traced, NULL);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_server_reaches_every_other),
        cmocka_unit_test(frames_keep_their_order),
        cmocka_unit_test(a_server_that_has_gone_is_reported_gone_and_found_again),
        cmocka_unit_test(a_server_that_was_never_there_is_reported_gone_once),
        cmocka_unit_test(an_unknown_server_is_refused),
        cmocka_unit_test(while_open_a_guest_is_let_in_and_answered),
        cmocka_unit_test(a_new_address_is_followed),
        cmocka_unit_test(an_outdated_address_gives_way_to_the_announced_one),
        cmocka_unit_test(another_server_at_the_address_is_not_taken_for_it),
        cmocka_unit_test(a_newer_connection_takes_the_place_of_the_older),
        cmocka_unit_test(images_have_a_connection_of_their_own),
        cmocka_unit_test(peers_may_be_removed_and_destroyed_in_their_callbacks),
        cmocka_unit_test(there_is_a_limit_to_the_servers),
    };

    return cmocka_run_group_tests(tests, set_up, NULL);
}
