/* SPDX-License-Identifier: Apache-2.0 */
#include "server/certificates.h"

#include "base/auto.h"
#include "base/env_sim.h"
#include "log/entry.h"
#include "server/ca_rotation.h"
#include "server/data_dir.h"
#include "state/command.h"
#include "support/tls_pair.h"
#include "unit/unit.h"

#define DIR_NAME "/data"
#define DAY_MS UINT64_C(86400000)

static const uint8_t cluster_id[16] = {0xab};

static struct env_sim *sim;
static struct env_sim_host *machine;
static struct env *env;
static struct authority authority;
static int renewals;

static void on_renewed(void *data)
{
    (void)data;
    renewals++;
}

static struct certificates *begin(void)
{
    const struct certificates_options options = {.env = env,
        .dir = DIR_NAME,
        .authority = &authority,
        .server_id = 3,
        .address = "10.0.0.3:7420",
        .on_renewed = on_renewed};
    struct certificates *certificates = NULL;

    assert_int_equal(certificates_create(&options, &certificates, NULL), ERR_OK);
    return certificates;
}

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    renewals = 0;
    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    machine = env_sim_host_create(sim, "server");
    env = env_sim_host_env(machine);
    assert_int_equal(data_dir_make(env, DIR_NAME, NULL), ERR_OK);
    authority_init(&authority, cluster_id);
    assert_int_equal(authority_make(env, &authority, NULL), ERR_OK);
    assert_int_equal(authority_save(env, DIR_NAME, &authority, NULL), ERR_OK);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    authority_deinit(&authority);
    env_sim_destroy(&sim);
    return 0;
}

static void run_for_days(uint64_t days)
{
    env_sim_run_until(sim, env_sim_now_ns(sim) + days * DAY_MS * ENV_SIM_MS);
}

static void read_file(enum data_file file, struct pki_identity *out_identity)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};

    assert_int_equal(data_dir_read(env, DIR_NAME, file, &text, NULL), ERR_OK);
    assert_int_equal(pki_identity_read(buffer_bytes(&text), out_identity, NULL), ERR_OK);
}

/* Check the certificate that the server presents to a new connection. */
static void assert_shows(struct certificates *certificates, const struct pki_identity *expected)
{
    const struct tls_options options = {
        .authority = buffer_bytes(&authority.certificate), .accepts = TLS_ACCEPT(PKI_ROLE_SERVER)};
    struct tls_pair pair = {0};

    tls_end_init(&pair.client, &options, false, env_wall_ms(env));
    pair.server.output.size_max = TLS_PAIR_OUTPUT_MAX;
    pair.server.received.size_max = TLS_PAIR_OUTPUT_MAX;
    assert_int_equal(tls_session_create(certificates_tls(certificates), true, env_wall_ms(env),
                         &pair.server.output, &pair.server.session),
        ERR_OK);
    tls_pair_shake_hands(&pair);
    assert_true(tls_session_is_ready(pair.client.session));
    assert_string_equal(tls_session_peer(pair.client.session)->serial, expected->serial);
    tls_pair_deinit(&pair);
}

TEST_WITH(a_certificate_is_renewed_when_a_third_of_its_life_is_left, setup, teardown)
{
    struct certificates *certificates = begin();
    struct pki_identity first, second;

    read_file(DATA_FILE_SERVER_CERTIFICATE, &first);
    assert_int_equal(first.server_id, 3);
    assert_int_equal(certificates_end_ms(certificates), first.not_after_ms);
    run_for_days(AUTHORITY_LIFE_DAYS * 2 / 3 - 1);
    assert_int_equal(renewals, 0);
    assert_shows(certificates, &first);
    run_for_days(2);
    assert_int_equal(renewals, 1);
    read_file(DATA_FILE_SERVER_CERTIFICATE, &second);
    assert_string_not_equal(second.serial, first.serial);
    assert_true(second.not_after_ms > first.not_after_ms + 200 * DAY_MS);
    assert_shows(certificates, &second);
    certificates_destroy(&certificates);
}

TEST_WITH(certificates_stay_valid_for_years, setup, teardown)
{
    struct certificates *certificates = begin();

    for (int month = 0; month < 9 * 12; month++) {
        run_for_days(30);
        assert_true(certificates_end_ms(certificates) > env_wall_ms(env) + 100 * DAY_MS);
    }
    assert_in_range(renewals, 12, 14);
    certificates_destroy(&certificates);
}

TEST_WITH(a_server_that_was_offline_for_long_renews_at_start, setup, teardown)
{
    struct certificates *certificates = begin();
    struct pki_identity first, again, late;

    read_file(DATA_FILE_SERVER_CERTIFICATE, &first);
    certificates_destroy(&certificates);
    certificates = begin();
    read_file(DATA_FILE_SERVER_CERTIFICATE, &again);
    assert_string_equal(again.serial, first.serial); /* It is still valid, so it is kept. */
    certificates_destroy(&certificates);
    run_for_days(2 * AUTHORITY_LIFE_DAYS);
    certificates = begin();
    read_file(DATA_FILE_SERVER_CERTIFICATE, &late);
    assert_string_not_equal(late.serial, first.serial);
    assert_shows(certificates, &late);
    certificates_destroy(&certificates);
}

static void replace_key(enum data_file file)
{
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = DATA_FILE_SIZE_MAX};

    assert_int_equal(pki_key_create(&key, NULL), ERR_OK);
    assert_int_equal(data_dir_write(env, DIR_NAME, file, buffer_bytes(&key), NULL), ERR_OK);
}

TEST_WITH(a_key_without_its_certificate_is_replaced, setup, teardown)
{
    struct certificates *certificates = begin();
    struct pki_identity first, second;

    read_file(DATA_FILE_SERVER_CERTIFICATE, &first);
    certificates_destroy(&certificates);
    replace_key(DATA_FILE_SERVER_KEY);
    certificates = begin();
    read_file(DATA_FILE_SERVER_CERTIFICATE, &second);
    assert_string_not_equal(second.serial, first.serial);
    assert_shows(certificates, &second);
    certificates_destroy(&certificates);
}

TEST_WITH(an_administrators_certificate_is_renewed_where_there_is_one, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    struct certificates *certificates = begin();
    struct pki_identity first, second;

    run_for_days(AUTHORITY_LIFE_DAYS);
    assert_int_equal(
        data_dir_read(env, DIR_NAME, DATA_FILE_ADMIN_CERTIFICATE, &text, NULL), ERR_NOT_FOUND);
    certificates_destroy(&certificates);
    assert_int_equal(certificates_make_admin(env, DIR_NAME, &authority, NULL), ERR_OK);
    read_file(DATA_FILE_ADMIN_CERTIFICATE, &first);
    certificates = begin();
    run_for_days(AUTHORITY_LIFE_DAYS);
    read_file(DATA_FILE_ADMIN_CERTIFICATE, &second);
    assert_string_not_equal(second.serial, first.serial);
    assert_int_equal(second.role, PKI_ROLE_ADMIN);
    certificates_destroy(&certificates);
}

TEST_WITH(an_admin_certificate_that_is_newer_than_the_servers_never_expires, setup, teardown)
{
    struct certificates *certificates = begin();
    struct pki_identity admin;

    run_for_days(1);
    assert_int_equal(certificates_make_admin(env, DIR_NAME, &authority, NULL), ERR_OK);
    for (int month = 0; month < 18; month++) {
        run_for_days(30);
        read_file(DATA_FILE_ADMIN_CERTIFICATE, &admin);
        assert_true(admin.not_after_ms > env_wall_ms(env) + 60 * DAY_MS);
    }
    certificates_destroy(&certificates);
}

TEST_WITH(an_administrators_certificate_without_its_key_is_replaced, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = DATA_FILE_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = DATA_FILE_SIZE_MAX};
    struct certificates *certificates;

    assert_int_equal(certificates_make_admin(env, DIR_NAME, &authority, NULL), ERR_OK);
    replace_key(DATA_FILE_ADMIN_KEY);
    certificates = begin();
    assert_int_equal(
        data_dir_read(env, DIR_NAME, DATA_FILE_ADMIN_CERTIFICATE, &certificate, NULL), ERR_OK);
    assert_int_equal(data_dir_read(env, DIR_NAME, DATA_FILE_ADMIN_KEY, &key, NULL), ERR_OK);
    assert_int_equal(pki_key_match(buffer_bytes(&certificate), buffer_bytes(&key), NULL), ERR_OK);
    certificates_destroy(&certificates);
}

/* Apply an entry that makes a new CA the signer. */
static void let_another_sign(struct state_machine *state, struct ca_rotation *ca_rotation)
{
    AUTO(buffer_deinit) struct buffer payload = {.size_max = 1 << 20};
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1 << 20};
    struct operation operation = {.kind = OPERATION_PUT,
        .key = ca_rotation_key(),
        .uid = (const uint8_t *)"0123456789abcdef"};
    struct machine_entry entry = {
        .kind = COMMAND_OBJECTS, .operations = 1, .index = 1, .revision = 1};
    struct machine *of = state_machine_of(state);

    ca_rotation->phase = CA_ROTATION_SIGNING;
    assert_int_equal(ca_rotation_encode(env_wall_ms(env), ca_rotation, &payload), ERR_OK);
    operation.payload = buffer_bytes(&payload);
    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    entry.body = buffer_bytes(&body);
    assert_int_equal(of->ops->apply(of, &entry), ERR_OK);
}

/* Check that the rotation reaches the files and new connections, even if the n-th write fails. */
static void assert_follows_after_failing(uint64_t nth)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    AUTO(authority_deinit) struct authority saved = {0};
    AUTO(buffer_deinit) struct buffer admin = {.size_max = DATA_FILE_SIZE_MAX};
    AUTO(state_machine_destroy) struct state_machine *state = NULL;
    struct certificates *certificates;
    struct ca_rotation ca_rotation;
    struct pki_identity own;

    assert_int_equal(certificates_make_admin(env, DIR_NAME, &authority, NULL), ERR_OK);
    certificates = begin();
    assert_int_equal(state_machine_create(NULL, &state), ERR_OK);
    certificates_follow(certificates, state);
    certificates_serve(certificates);
    assert_int_equal(ca_rotation_begin(env, &authority, &arena, &ca_rotation, NULL), ERR_OK);
    env_sim_host_fail_write(machine, nth);
    let_another_sign(state, &ca_rotation);
    env_sim_run_until(sim, env_sim_now_ns(sim) + 60 * 1000 * ENV_SIM_MS);
    authority_init(&saved, cluster_id);
    assert_int_equal(authority_load(env, DIR_NAME, &saved, NULL), ERR_OK);
    assert_true(
        bytes_are_equal(buffer_bytes(&saved.certificate), buffer_bytes(&authority.certificate)));
    assert_true(bytes_are_equal(buffer_bytes(&saved.key), buffer_bytes(&authority.key)));
    buffer_clear(&authority.certificate); /* From here on only the new one is trusted. */
    assert_int_equal(buffer_append(&authority.certificate, ca_rotation.certificate.base,
                         ca_rotation.certificate.size),
        ERR_OK);
    read_file(DATA_FILE_SERVER_CERTIFICATE, &own);
    assert_shows(certificates, &own);
    assert_int_equal(
        data_dir_read(env, DIR_NAME, DATA_FILE_ADMIN_CERTIFICATE, &admin, NULL), ERR_OK);
    assert_int_equal(pki_certificate_verify(
                         ca_rotation.certificate, buffer_bytes(&admin), env_wall_ms(env), NULL),
        ERR_OK);
    certificates_destroy(&certificates);
}

TEST_WITH(a_new_ca_is_adopted_once_it_can_be_written, setup, teardown)
{
    for (uint64_t nth = 1; nth <= 8; nth++) {
        if (nth > 1) {
            assert_int_equal(setup(cmocka_state), 0);
        }
        assert_follows_after_failing(nth);
        if (nth < 8) {
            assert_int_equal(teardown(cmocka_state), 0);
        }
    }
}

static void assert_valid_now(enum data_file file)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};

    assert_int_equal(data_dir_read(env, DIR_NAME, file, &text, NULL), ERR_OK);
    assert_int_equal(pki_certificate_verify(buffer_bytes(&authority.certificate),
                         buffer_bytes(&text), env_wall_ms(env), NULL),
        ERR_OK);
}

static void jump_days(int64_t days)
{
    env_sim_host_jump_wall(machine, days * (int64_t)DAY_MS);
}

static void start_ahead_then_correctly(void)
{
    struct certificates *certificates = begin();

    certificates_destroy(&certificates);
    jump_days(-400);
    certificates = begin();
    assert_valid_now(DATA_FILE_SERVER_CERTIFICATE);
    assert_valid_now(DATA_FILE_ADMIN_CERTIFICATE);
    certificates_destroy(&certificates);
}

TEST_WITH(certificates_from_a_clock_that_was_ahead_are_replaced_at_start, setup, teardown)
{
    assert_int_equal(certificates_make_admin(env, DIR_NAME, &authority, NULL), ERR_OK);
    jump_days(400);
    start_ahead_then_correctly();
}

TEST_WITH(a_ca_from_a_clock_that_was_ahead_stays_usable, setup, teardown)
{
    assert_int_equal(certificates_make_admin(env, DIR_NAME, &authority, NULL), ERR_OK);
    start_ahead_then_correctly();
}

/* At 100 days the server's own certificate is kept, but the API's was issued for the wrong time. */
TEST_WITH(a_clock_correction_renews_certificates_while_the_server_runs, setup, teardown)
{
    static const int64_t errors[] = {400, 100, -400, -20 * 365};
    struct certificates *certificates = begin();

    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        certificates_destroy(&certificates);
        jump_days(errors[i]);
        certificates = begin();
        jump_days(-errors[i]);
        renewals = 0;
        env_sim_run_until(sim, env_sim_now_ns(sim) + UINT64_C(300000) * ENV_SIM_MS);
        assert_int_equal(renewals, 1);
        assert_valid_now(DATA_FILE_SERVER_CERTIFICATE);
    }
    certificates_destroy(&certificates);
}

TEST_WITH(an_expired_certificate_is_replaced_on_a_full_disk, setup, teardown)
{
    struct certificates *certificates = begin();
    struct env_sim_disk_options disk = {.capacity = env_sim_host_disk_used(machine)};

    certificates_destroy(&certificates);
    jump_days(400);
    env_sim_host_set_disk(machine, &disk);
    certificates = begin();
    assert_true(certificates_end_ms(certificates) > env_wall_ms(env));
    env_sim_host_set_disk(machine, &(struct env_sim_disk_options){0});
    run_for_days(1);
    assert_valid_now(DATA_FILE_SERVER_CERTIFICATE);
    certificates_destroy(&certificates);
}

/* Change the character at `at` of the file, and return the original in `out_text`. */
static void damage(enum data_file file, size_t at, struct buffer *out_text)
{
    uint8_t before;

    buffer_clear(out_text);
    assert_int_equal(data_dir_read(env, DIR_NAME, file, out_text, NULL), ERR_OK);
    before = out_text->base[at];
    out_text->base[at] = before == 'A' ? 'g' : 'A';
    assert_int_equal(data_dir_write(env, DIR_NAME, file, buffer_bytes(out_text), NULL), ERR_OK);
    out_text->base[at] = before;
}

enum { PRIVATE_HALF_AT = 85 }; /* An offset into the private part of a P-256 key in PEM. */

TEST_WITH(a_damaged_server_key_is_replaced, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    struct certificates *certificates = begin();
    struct pki_identity first, second;

    read_file(DATA_FILE_SERVER_CERTIFICATE, &first);
    certificates_destroy(&certificates);
    damage(DATA_FILE_SERVER_KEY, PRIVATE_HALF_AT, &text);
    certificates = begin();
    read_file(DATA_FILE_SERVER_CERTIFICATE, &second);
    assert_string_not_equal(second.serial, first.serial);
    assert_shows(certificates, &second);
    certificates_destroy(&certificates);
}

TEST_WITH(a_damaged_ca_file_is_refused_by_name, setup, teardown)
{
    static const struct {
        enum data_file file;
        size_t at;
        const char *text;
    } cases[] = {{DATA_FILE_AUTHORITY_KEY, 2, "ca.key is damaged"},
        {DATA_FILE_AUTHORITY_KEY, PRIVATE_HALF_AT, "ca.key is damaged"},
        {DATA_FILE_AUTHORITY_KEY, 170, "ca.key is damaged"},
        {DATA_FILE_AUTHORITY_CERTIFICATE, 60, "ca.crt is damaged"},
        {DATA_FILE_AUTHORITY_CERTIFICATE, 300, "ca.crt is damaged"}};
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        AUTO(authority_deinit) struct authority loaded = {0};
        struct error error = {0};

        authority_init(&loaded, cluster_id);
        damage(cases[i].file, cases[i].at, &text);
        assert_int_equal(authority_load(env, DIR_NAME, &loaded, &error), ERR_CORRUPT);
        assert_non_null(strstr(error.text, cases[i].text));
        assert_int_equal(
            data_dir_write(env, DIR_NAME, cases[i].file, buffer_bytes(&text), NULL), ERR_OK);
    }
}
