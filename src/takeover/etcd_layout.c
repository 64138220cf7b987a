/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/etcd_layout.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "security/pki.h"

struct bytes etcd_layout_key(const struct object_key *key, bool is_custom, struct arena *arena)
{
    static const char *const renamed[][2] = {{"endpoints", "services/endpoints"},
        {"ingresses", "ingress"}, {"nodes", "minions"}, {"replicationcontrollers", "controllers"},
        {"services", "services/specs"}};
    bool has_group = is_custom || text_is(key->group, "apiextensions.k8s.io") ||
                     text_is(key->group, "apiregistration.k8s.io");
    struct bytes group = has_group ? key->group : bytes_of_string(""), resource = key->resource;

    for (size_t i = 0; !has_group && i < sizeof renamed / sizeof renamed[0]; i++) {
        if (text_is(key->resource, renamed[i][0])) {
            resource = bytes_of_string(renamed[i][1]);
        }
    }
    return text_format(arena, ETCD_LAYOUT_ROOT "%.*s%s%.*s/%.*s%s%.*s", TEXT_OF(group),
        has_group ? "/" : "", TEXT_OF(resource), TEXT_OF(key->namespace),
        key->namespace.size > 0 ? "/" : "", TEXT_OF(key->name));
}

bool etcd_layout_is_internal(struct bytes key)
{
    static const char *const prefixes[] = {"/reckon/", "compact_rev_key",
        ETCD_LAYOUT_ROOT "masterleases/", ETCD_LAYOUT_ROOT "peerserverleases/",
        ETCD_LAYOUT_ROOT "ranges/"};

    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++) {
        if (text_begins(key, prefixes[i])) {
            return true;
        }
    }
    return false;
}

static const char *escape_of(struct bytes rest)
{
    switch (rest.base[0]) {
    case '<':
        return "\\u003c";
    case '>':
        return "\\u003e";
    case '&':
        return "\\u0026";
    case 0xe2:
        if (text_begins(rest, "\xe2\x80\xa8")) {
            return "\\u2028";
        }
        return text_begins(rest, "\xe2\x80\xa9") ? "\\u2029" : NULL;
    default:
        return NULL;
    }
}

enum err etcd_layout_value(const struct doc *object, struct buffer *out)
{
    AUTO(pki_secret_deinit) struct buffer json = {.size_max = DOC_SIZE_MAX};
    /* Only ControllerRevisions need Go's HTML escaping; it would just enlarge other objects. */
    bool is_compared = TEXT_IS(object, Object.kind, "ControllerRevision");

    TRY(doc_json_encode(object, DOC_JSON_CANONICAL, is_compared ? &json : out));
    for (size_t i = 0; i < json.size; i++) {
        const char *escape = escape_of(bytes_of(json.base + i, json.size - i));

        TRY(escape != NULL ? buffer_append(out, escape, strlen(escape))
                           : buffer_append(out, json.base + i, 1));
        i += escape != NULL && json.base[i] == 0xe2 ? 2 : 0;
    }
    return ERR_OK;
}

/* -- Encryption at rest ------------------------------------------------------------------------ */

static uint32_t array_count(const struct doc *array)
{
    return array != NULL && array->type == DOC_ARRAY ? array->count : 0;
}

/* The patterns are "secrets", "deployments.apps", "*.apps", "*." and "*.*". */
static bool is_listed(const struct doc *patterns, const struct object_key *key)
{
    for (uint32_t i = 0; i < array_count(patterns) && patterns->elements[i].type == DOC_STRING;
         i++) {
        struct bytes group = doc_bytes(&patterns->elements[i]), resource;

        if (text_next(&group, '.', &resource) &&
            (text_is(resource, "*") || bytes_are_equal(resource, key->resource)) &&
            (text_is(group, "*") || bytes_are_equal(group, key->group))) {
            return true;
        }
    }
    return false;
}

static enum err read_key(const struct doc *key, struct arena *arena, struct apiserver_key *out_key)
{
    AUTO(pki_secret_deinit) struct buffer secret = {.size_max = 64};

    if (base64_decode(tree_text(key, "secret"), &secret) != ERR_OK || secret.size == 0) {
        return ERR_MALFORMED;
    }
    out_key->name = tree_text(key, "name");
    out_key->secret = bytes_of(arena_copy(arena, buffer_bytes(&secret)), secret.size);
    return out_key->secret.base != NULL ? ERR_OK : ERR_NO_MEMORY;
}

static enum err choose_provider(
    const struct doc *providers, struct arena *arena, struct etcd_encryption *out_encryption)
{
    for (uint32_t i = 0; i < array_count(providers); i++) {
        out_encryption->is_fallback = i > 0;
        if (tree_at(&providers->elements[i], "identity") != NULL) {
            return ERR_OK;
        }
        for (enum apiserver_provider provider = 0; provider < PROVIDERS; provider++) {
            const struct doc *key =
                tree_at(tree_at(&providers->elements[i], apiserver_providers[provider]), "keys.0");

            if (key != NULL) {
                out_encryption->key.provider = provider;
                return read_key(key, arena, &out_encryption->key);
            }
        }
    }
    return ERR_UNSUPPORTED;
}

enum err etcd_layout_encryption(const struct doc *config, const struct object_key *resource,
    struct arena *arena, struct etcd_encryption *out_encryption)
{
    const struct doc *rules = tree_at(config, "resources");

    *out_encryption = (struct etcd_encryption){0};
    for (uint32_t i = 0; i < array_count(rules); i++) {
        if (is_listed(tree_at(&rules->elements[i], "resources"), resource)) {
            return choose_provider(
                tree_at(&rules->elements[i], "providers"), arena, out_encryption);
        }
    }
    return ERR_OK;
}

/* -- The seed: a bbolt file of version 2 (docs/internals/formats/takeover.md) ------------------ */

enum { PAGE = ETCD_LAYOUT_SEED_SIZE / 4, HEADER = 16, META_SIZE = 56, REVISION_SIZE = 17 };
enum { FREELIST_PAGE = 2, ROOT_PAGE = 3, PAGES = 4 };
enum { TYPE_LEAF = 0x02, TYPE_META = 0x04, TYPE_FREELIST = 0x10 };

/* Write a page header, and return a pointer to the page's contents. */
static uint8_t *put_page(uint8_t *at, uint64_t number, uint16_t type)
{
    bytes_put_u64(at, number);
    bytes_put_u16(at + 8, type);
    bytes_put_u16(at + 10, type == TYPE_LEAF ? 1 : 0);
    return at + HEADER;
}

static void put_meta(uint8_t *at, uint64_t transaction)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325); /* FNV-1a. */

    bytes_put_u32(at, 0xed0cdaed);
    bytes_put_u32(at + 4, 2);
    bytes_put_u32(at + 8, PAGE);
    bytes_put_u64(at + 16, ROOT_PAGE);
    bytes_put_u64(at + 32, FREELIST_PAGE);
    bytes_put_u64(at + 40, PAGES);
    bytes_put_u64(at + 48, transaction);
    for (size_t i = 0; i < META_SIZE; i++) {
        hash = (hash ^ at[i]) * UINT64_C(0x100000001b3);
    }
    bytes_put_u64(at + META_SIZE, hash);
}

/* Write the only element of a leaf page, and return a pointer to its value. */
static uint8_t *put_element(uint8_t *at, bool is_bucket, struct bytes key, size_t value_size)
{
    bytes_put_u32(at, is_bucket);
    bytes_put_u32(at + 4, HEADER);
    bytes_put_u32(at + 8, (uint32_t)key.size);
    bytes_put_u32(at + 12, (uint32_t)value_size);
    memcpy(at + HEADER, key.base, key.size);
    return at + HEADER + key.size;
}

void etcd_layout_seed(uint64_t revision, uint8_t out_file[ETCD_LAYOUT_SEED_SIZE])
{
    struct bytes key = bytes_of_string("finishedCompactRev");
    uint8_t *at;

    memset(out_file, 0, ETCD_LAYOUT_SEED_SIZE);
    put_meta(put_page(out_file, 0, TYPE_META), 0);
    put_meta(put_page(out_file + PAGE, 1, TYPE_META), 1);
    (void)put_page(out_file + (size_t)FREELIST_PAGE * PAGE, FREELIST_PAGE, TYPE_FREELIST);
    at = put_page(out_file + (size_t)ROOT_PAGE * PAGE, ROOT_PAGE, TYPE_LEAF);
    /* bbolt stores an inline bucket as a zeroed bucket header followed by a leaf page. */
    at = put_element(
        at, true, bytes_of_string("meta"), (size_t)3 * HEADER + key.size + REVISION_SIZE);
    at = put_element(put_page(at + HEADER, 0, TYPE_LEAF), false, key, REVISION_SIZE);
    for (unsigned i = 0; i < 8; i++) {
        at[i] = (uint8_t)(revision >> (56 - 8 * i));
    }
    at[8] = '_';
}
