/* SPDX-License-Identifier: Apache-2.0 */
#include "support/release_rig.h"

#include "api/http/gzip.h"
#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "state/mirror.h"
#include "support/yaml_doc.h"

#define FORMAT(...) ((const char *)text_format(yaml_doc_arena(), __VA_ARGS__).base)

struct history_rig release_rig;

int release_rig_set_up(void **cmocka_state)
{
    (void)cmocka_state;
    history_rig_init(&release_rig);
    (void)history_rig_put(&release_rig, "first", "{}");
    release_rig_as("ci", "Helm/4.2.0");
    return 0;
}

int release_rig_tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    history_rig_deinit(&release_rig);
    return 0;
}

void release_rig_as(const char *user, const char *agent)
{
    release_rig.user = user;
    release_rig.agent = bytes_of_string(agent);
    release_rig.method = bytes_of_string("token");
}

void release_rig_as_manager(const char *manager)
{
    release_rig_as(manager != NULL ? manager : "unknown", "");
    release_rig.method =
        bytes_of_string(manager != NULL ? MIRROR_BY_FIELD_MANAGER : MIRROR_BY_NONE);
}

struct object_key release_rig_key(const char *key)
{
    struct object_key parts = {.name = bytes_of_string(key)};

    CHECK(text_next(&parts.name, '/', &parts.group));
    CHECK(text_next(&parts.name, '/', &parts.namespace));
    CHECK(text_next(&parts.group, '.', &parts.resource));
    return parts;
}

static uint64_t write_one(enum operation_kind kind, const char *key, struct bytes payload)
{
    struct operation operation = operation_of(kind, "", ANY_REVISION, payload);

    operation.key = release_rig_key(key);
    CHECK(history_rig_write(&release_rig, &operation, 1) == ERR_OK);
    return release_rig.revision_next - 1;
}

uint64_t release_rig_put(const char *key, const char *yaml)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};

    CHECK(doc_msgpack_encode(yaml_doc("{%s}", yaml), DOC_WALK_AS_IS, &body) == ERR_OK);
    return write_one(OPERATION_PUT, key, buffer_bytes(&body));
}

uint64_t release_rig_delete(const char *key)
{
    return write_one(OPERATION_DELETE, key, bytes_of(NULL, 0));
}

uint64_t release_rig_helm(const char *name, int number, const char *status)
{
    const char *key = FORMAT("secrets/prod/sh.helm.release.v1.%s.v%d", name, number);

    return status == NULL
               ? release_rig_delete(key)
               : release_rig_put(key,
                     FORMAT("metadata: {labels: {owner: helm, name: %s, version: '%d', status: %s},"
                            " managedFields: [{manager: Helm}]}, data: {release: dmFsdWVz}",
                         name, number, status));
}

const char *release_rig_pack(const char *json, bool is_secret)
{
    AUTO(buffer_deinit) struct buffer packed = {.size_max = OBJECT_BODY_MAX};
    AUTO(buffer_deinit) struct buffer once = {.size_max = OBJECT_BODY_MAX};
    AUTO(buffer_deinit) struct buffer twice = {.size_max = OBJECT_BODY_MAX};

    CHECK(buffer_append(&packed, json, strlen(json)) == ERR_OK);
    CHECK(gzip_compress(&packed) == ERR_OK);
    CHECK(base64_encode(buffer_bytes(&packed), &once) == ERR_OK);
    CHECK(base64_encode(buffer_bytes(&once), &twice) == ERR_OK);
    return FORMAT("%.*s", TEXT_OF(buffer_bytes(is_secret ? &twice : &once)));
}

uint64_t release_rig_member(const char *release, const char *name, const char *value)
{
    return release_rig_put(FORMAT("configmaps/prod/%s", name),
        FORMAT("metadata: {" HELM_MARKS("%s") ", managedFields: [{manager: helm}]}, data: {v: %s}",
            release, value));
}
