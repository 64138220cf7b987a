/* SPDX-License-Identifier: Apache-2.0 */
/* Servers and nodes that join a whole server, over TLS on a simulated network. Only the holder of a
 * token gets a certificate. Each part is a step: see run_step(). */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/rand.h>
#include <stdio.h>

#include "agent/c_string.h"
#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/trace.h"
#include "server/data_dir.h"
#include "server/joining.h"
#include "support/fuzzing/fuzz_input.h"
#include "support/fuzzing/fuzz_sandbox.h"
#include "support/real_files.h"
#include "support/server_rig.h"

#define JOINED FUZZ_SCRATCH "/joined"

enum { STEPS_MAX = 6, TEXT_MAX = 512, ARGUMENTS_MAX = 64 << 20 };

int LLVMFuzzerInitialize(int *count, char ***arguments);
int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static struct env *disk;
static struct server_rig rig;
static char token_text[TOKEN_TEXT_MAX + 1];
static struct token token;

/* -- The server -------------------------------------------------------------------------------- */

/* Keys and signatures depend only on the input. */
static int draw_bytes(unsigned char *out, int size)
{
    for (int i = 0; i < size; i++) {
        out[i] = (unsigned char)env_sim_random(rig.sim, 256);
    }
    return 1;
}

int LLVMFuzzerInitialize(int *count, char ***arguments)
{
    static const RAND_METHOD seeded = {.bytes = draw_bytes, .pseudorand = draw_bytes};

    fuzz_sandbox_enter(*count, *arguments);
    trace_set_level(TRACE_ERROR);
    CHECK(env_posix_create(&disk) == ERR_OK);
    CHECK(RAND_set_rand_method(&seeded) == 1);
    return 0;
}

static void put_record(const char *resource, const char *name, const struct buffer *body)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {3};
    const struct operation operation = {.kind = OPERATION_PUT,
        .key = object_key_of(JOIN_RECORD_GROUP, resource, "", name),
        .uid = uid,
        .payload = buffer_bytes(body)};
    AUTO(rig_answer_deinit) struct rig_answer answer;

    server_rig_propose(&rig, rig.client, &operation, &answer);
    server_rig_await(&rig, &answer);
    CHECK(answer.result == ERR_OK);
}

/* The token admits one server and two nodes. */
static void create_token(void)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = TEXT_MAX};
    struct token_record record = {.more_uses = 1};
    char name[JOIN_RECORD_NAME_MAX];

    server_rig_token(&rig, 0, token_text, sizeof token_text);
    CHECK(token_decode(bytes_of_string(token_text), &token, NULL) == ERR_OK);
    memcpy(record.id, token.id, sizeof record.id);
    token_hash(token.id, token.secret, record.hash);
    join_record_name_token(token.id, name);
    CHECK(join_record_encode_token(&record, &body) == ERR_OK);
    put_record(JOIN_RECORD_NODE_TOKENS, name, &body);
    buffer_clear(&body);
    CHECK(join_record_encode_server(
              &(struct join_server){.address = bytes_of_string("server:6443")}, &body) == ERR_OK);
    put_record(JOIN_RECORD_API_SERVERS, "1", &body);
}

static void start_server(void)
{
    memset(&rig, 0, sizeof rig);
    CHECK(env_sim_create(1, &rig.sim) == ERR_OK);
    rig.world.env = real_files_use(env_sim_host_env(env_sim_host_create(rig.sim, "new")), disk);
    rig.places[0] = (struct rig_place){.listen = "server:7000",
        .env = real_files_use(env_sim_host_env(env_sim_host_create(rig.sim, "server")), disk)};
    (void)snprintf(rig.dir, sizeof rig.dir, FUZZ_SCRATCH "/cluster-XXXXXX");
    server_rig_form(&rig, 1);
    create_token();
}

/* -- Steps ------------------------------------------------------------------------------------- */

static void on_joined(
    void *data, const struct join_reply *reply, struct bytes key, const struct error *error)
{
    CHECK((reply != NULL) == (error->code == ERR_OK));
    if (reply != NULL) {
        CHECK(pki_key_match(reply->certificate, key, NULL) == ERR_OK);
        CHECK(joining_save(rig.world.env, JOINED, reply, key, NULL) == ERR_OK);
    }
    ++*(int *)data;
}

/* `step` is "ADDRESS NODE"; a server has no NODE. */
static void join(struct bytes step)
{
    AUTO(joining_destroy) struct joining *joining = NULL;
    char address[TEXT_MAX], node[TEXT_MAX];
    struct error error = {0};
    int ended = 0;

    if (!c_string_fill(fuzz_input_field(&step, ' '), address, sizeof address) ||
        !c_string_fill(step, node, sizeof node)) {
        return;
    }
    CHECK(joining_create(rig.world.env, token_text, address, node[0] != '\0' ? node : NULL,
              on_joined, &ended, &joining, &error) == ERR_OK);
    server_rig_run_until(&rig, &ended, 1);
    CHECK(joining_save_former(joining, rig.world.env, JOINED, &error) == ERR_OK);
    (void)!joining_check(rig.world.env, token_text, JOINED, &error);
}

/* `name` is that of the client's certificate; "": it has none. */
static enum err ask(const char *name, enum verb verb, struct bytes arguments)
{
    AUTO(tls_context_destroy)
    struct tls_context *tls = server_rig_tls(&rig, name, PKI_ORGANIZATION_SERVERS, false);
    AUTO(client_destroy) struct client *client = NULL;
    AUTO(rig_answer_deinit) struct rig_answer answer = {0};
    const char *address = rig.places[0].address;
    struct client_options options = {.tls = tls,
        .purpose = name[0] == '\0' ? LINK_JOIN : LINK_CLIENT,
        .addresses = &address,
        .addresses_count = 1};

    if (name[0] != '\0') {
        memcpy(options.cluster_id, rig.cluster_id, sizeof options.cluster_id);
    }
    CHECK(client_create(rig.world.env, &options, &client) == ERR_OK);
    server_rig_ask(client, verb, arguments, &answer);
    server_rig_await(&rig, &answer);
    return answer.result;
}

/* `step` is "ADDRESS NODE", and from the next line on the certificate signing request. */
static enum err send_request(struct bytes step, const uint8_t *secret)
{
    AUTO(buffer_deinit) struct buffer arguments = {.size_max = ARGUMENTS_MAX};
    struct join_request request = {.token_id = token.id, .token_secret = secret};

    request.node = fuzz_input_field(&step, '\n');
    request.address = fuzz_input_field(&request.node, ' ');
    request.request = step;
    CHECK(join_record_encode_request(&request, &arguments) == ERR_OK);
    return ask("", VERB_JOIN, buffer_bytes(&arguments));
}

static void enter(struct bytes step)
{
    AUTO(buffer_deinit) struct buffer arguments = {.size_max = ARGUMENTS_MAX};
    struct pack_writer writer;
    char name[16];

    (void)snprintf(name, sizeof name, "server:%d", fuzz_input_byte(&step) % 3 + 1);
    pack_writer_init(&writer, &arguments);
    pack_write_array(&writer, 1);
    pack_write_str(&writer, step);
    (void)ask(name, VERB_ENTER, buffer_bytes(&arguments));
}

static void run_step(struct bytes step)
{
    static const uint8_t wrong_secret[TOKEN_SECRET_SIZE];

    switch (fuzz_input_byte(&step)) {
    case 'j':
        join(step);
        break;
    case 't':
        (void)send_request(step, token.secret);
        break;
    case 'w':
        CHECK(send_request(step, wrong_secret) != ERR_OK);
        break;
    case 'r':
        (void)ask("", VERB_JOIN, step);
        break;
    case 'e':
        enter(step);
        break;
    case 'f': /* The former CAs, which the server passes on to a new one. */
        CHECK(data_dir_write(disk, rig.places[0].data, DATA_FILE_FORMER_AUTHORITIES, step, NULL) ==
              ERR_OK);
        break;
    default:
        break;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    struct bytes rest = bytes_of(base, size), step;
    struct error error = {0};

    CHECK(folder_make(JOINED "/pki", &error) == ERR_OK);
    start_server();
    for (int i = 0; i < STEPS_MAX && fuzz_input_next(&rest, &step); i++) {
        run_step(step);
    }
    server_rig_dissolve(&rig);
    env_sim_destroy(&rig.sim);
    CHECK(folder_remove(JOINED, &error) == ERR_OK);
    return 0;
}
