/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "base/buffer.h"
#include "base/text.h"
#include "schema/schema_default.h"
#include "state/object_doc.h"
#include "support/crew_rig.h"
#include "support/wire_vector.h"
#include "unit/unit.h"
#include "writer/admission/service_alloc.h"

/* An allocation request for a Service, and its result. */
struct asked {
    struct service_alloc grant;
    struct issues issues;
    struct doc service;
    enum err err;
};

static void init(struct crew_rig *rig, const char *network)
{
    char yaml[200];

    crew_rig_init(rig, NULL, 0);
    snprintf(yaml, sizeof yaml,
        "{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: kubernetes}, "
        "spec: {cidrs: [%s]}}",
        network);
    crew_rig_put(rig, yaml);
}

/* Allocate against `view` for a Service with this spec. `old` is NULL on creation. */
static struct asked ask(struct crew_rig *rig, const struct view *view, const char *name,
    const char *spec, const struct doc *old)
{
    const struct schema_struct *structure = schema_struct_find("io.k8s.api.core.v1.Service");
    struct asked asked = {.grant = {.view = view,
                              .namespace = bytes_of_string("default"),
                              .name = bytes_of_string(name),
                              .old = old,
                              .now = bytes_of_string("2026-01-01T00:00:00Z"),
                              .seed = "chance"}};
    struct doc service = doc_object(), metadata = doc_object();
    struct tree tree;

    tree_init(&tree, &rig->arena);
    issues_init(&asked.issues, &rig->arena);
    tree_set(&tree, &metadata, "name", doc_text(name));
    tree_set(&tree, &metadata, "namespace", doc_text("default"));
    tree_set(&tree, &service, "metadata", metadata);
    tree_set(&tree, &service, "spec", wire_vector_json(spec, &rig->arena));
    assert_int_equal(schema_default(structure, &service, &rig->arena), ERR_OK);
    asked.err = service_alloc_make(&asked.grant, &tree, &service, &asked.issues, &asked.service);
    return asked;
}

/* Write the Service and its allocations as one entry. */
static enum err commit(struct crew_rig *rig, struct asked *asked, bool is_new)
{
    AUTO(buffer_deinit) struct buffer body = {0}, payload = {0};
    struct operation operations[16];
    struct object_key key = {.resource = bytes_of_string("services"),
        .namespace = asked->grant.namespace,
        .name = asked->grant.name};
    const struct object *before = state_get(rig->state, &key);
    struct view_stat stat = state_stat(rig->state);
    struct state_entry entry = {.index = stat.index + 1, .first_revision = stat.revision + 1};
    struct change_list changes = {0};
    uint32_t failed;
    enum err err;

    assert_int_equal(asked->err, ERR_OK);
    assert_true(asked->grant.count < 16);
    buffer_init(&payload, 1 << 16);
    buffer_init(&body, 1 << 20);
    assert_int_equal(object_doc_pack(&asked->service, &rig->arena, &payload), ERR_OK);
    operations[0] = (struct operation){.kind = OPERATION_PUT,
        .key = key,
        .uid = before == NULL ? (const uint8_t *)"0123456789abcdef" : object_uid(before),
        .is_expecting = is_new,
        .payload = buffer_bytes(&payload)};
    for (uint32_t i = 0; i < asked->grant.count; i++) {
        operations[i + 1] = asked->grant.operations[i];
    }
    entry.operations = asked->grant.count + 1;
    assert_int_equal(command_encode(operations, entry.operations, &body), ERR_OK);
    entry.body = buffer_bytes(&body);
    err = state_apply(rig->state, &entry, &changes, &failed);
    change_list_deinit(&changes);
    rig->index = entry.index;
    return err;
}

/* Allocate against the current state, and commit. */
static struct doc make(struct crew_rig *rig, const char *name, const char *spec)
{
    AUTO(view_release) struct view *view = state_view(rig->state);
    struct asked asked = ask(rig, view, name, spec, NULL);

    assert_int_equal(commit(rig, &asked, true), ERR_OK);
    return asked.service;
}

static struct doc change(struct crew_rig *rig, const char *name, const char *spec)
{
    AUTO(view_release) struct view *view = state_view(rig->state);
    struct doc old = crew_rig_get(rig, "services", name);
    struct asked asked = ask(rig, view, name, spec, &old);

    assert_int_equal(commit(rig, &asked, false), ERR_OK);
    return asked.service;
}

/* Assert that the allocation fails with this field error. */
static void assert_refused(
    struct crew_rig *rig, const char *spec, const char *field, const char *message)
{
    AUTO(view_release) struct view *view = state_view(rig->state);
    struct asked asked = ask(rig, view, "refused", spec, NULL);

    assert_int_equal(asked.err, ERR_INVALID);
    if (!text_is(asked.issues.items[0].field, field) ||
        !text_is(asked.issues.items[0].message, message)) {
        fail_msg("%.*s: %.*s", TEXT_OF(asked.issues.items[0].field),
            TEXT_OF(asked.issues.items[0].message));
    }
}

static int64_t node_port(const struct doc *service, uint32_t place)
{
    return tree_int(&tree_at(service, "spec.ports")->elements[place], "nodePort");
}

static bool is_first(const struct doc *service, const char *list, const char *text)
{
    return tree_is_word(doc_bytes(&tree_at(service, list)->elements[0]), text);
}

TEST(a_service_gets_a_cluster_ip_and_node_ports)
{
    struct crew_rig rig;
    struct doc service, address;

    init(&rig, "10.96.0.0/24");
    service = make(&rig, "a",
        "{\"type\":\"NodePort\",\"ports\":[{\"port\":53},{\"port\":53,\"protocol\":\"UDP\"}]}");
    assert_true(text_begins(tree_text(tree_at(&service, "spec"), "clusterIP"), "10.96.0."));
    assert_true(is_first(&service, "spec.ipFamilies", "IPv4"));
    assert_string_equal(crew_rig_text(&rig, &service, "spec.ipFamilyPolicy"), "SingleStack");
    assert_in_range(node_port(&service, 0), 30000, 32767);
    assert_int_equal(node_port(&service, 0), node_port(&service, 1));
    address = crew_rig_nth(&rig, "ipaddresses", 0);
    assert_string_equal(crew_rig_text(&rig, &address, "metadata.name"),
        crew_rig_text(&rig, &service, "spec.clusterIP"));
    assert_string_equal(crew_rig_text(&rig, &address, "spec.parentRef.name"), "a");
    service = make(&rig, "headless", "{\"clusterIP\":\"None\",\"selector\":{\"a\":\"b\"}}");
    assert_true(is_first(&service, "spec.clusterIPs", "None"));
    assert_int_equal(crew_rig_count(&rig, "ipaddresses"), 1);
    crew_rig_deinit(&rig);
}

TEST(one_of_two_conflicting_allocations_fails)
{
    static const char *const spec = "{\"type\":\"NodePort\",\"ports\":[{\"port\":80}]}";
    struct crew_rig rig;
    struct asked one, other;
    struct view *view;
    struct doc again;

    init(&rig, "10.96.0.0/24");
    view = state_view(rig.state);
    one = ask(&rig, view, "one", spec, NULL);
    other = ask(&rig, view, "other", spec, NULL);
    assert_string_equal(crew_rig_text(&rig, &one.service, "spec.clusterIP"),
        crew_rig_text(&rig, &other.service, "spec.clusterIP"));
    assert_int_equal(commit(&rig, &one, true), ERR_OK);
    assert_int_equal(commit(&rig, &other, true), ERR_EXISTS);
    view_release(&view);
    again = make(&rig, "other", spec);
    assert_string_not_equal(crew_rig_text(&rig, &one.service, "spec.clusterIP"),
        crew_rig_text(&rig, &again, "spec.clusterIP"));
    assert_int_not_equal(node_port(&again, 0), node_port(&one.service, 0));
    crew_rig_deinit(&rig);
}

TEST(used_or_out_of_range_values_are_refused)
{
    struct crew_rig rig;

    init(&rig, "10.96.0.0/24");
    (void)make(&rig, "a",
        "{\"clusterIP\":\"10.96.0.7\",\"type\":\"NodePort\",\"ports\":[{\"port\":80,"
        "\"nodePort\":30080}]}");
    assert_refused(&rig, "{\"clusterIP\":\"10.96.0.7\",\"ports\":[{\"port\":80}]}",
        "spec.clusterIPs",
        "Invalid value: [\"10.96.0.7\"]: failed to allocate IP 10.96.0.7: provided IP is already "
        "allocated");
    assert_refused(&rig, "{\"clusterIP\":\"1.2.3.4\",\"ports\":[{\"port\":80}]}", "spec.clusterIPs",
        "Invalid value: [\"1.2.3.4\"]: failed to allocate IP 1.2.3.4: the provided network does "
        "not match the current range");
    assert_refused(&rig, "{\"type\":\"NodePort\",\"ports\":[{\"port\":80,\"nodePort\":30080}]}",
        "spec.ports[0].nodePort", "Invalid value: 30080: provided port is already allocated");
    assert_refused(&rig, "{\"type\":\"NodePort\",\"ports\":[{\"port\":80,\"nodePort\":80}]}",
        "spec.ports[0].nodePort",
        "Invalid value: 80: provided port is not in the valid range. The range of valid ports is "
        "30000-32767");
    crew_rig_deinit(&rig);
}

TEST(deleting_a_service_frees_its_allocations)
{
    static const char *const spec = "{\"clusterIP\":\"10.96.0.7\",\"type\":\"NodePort\","
                                    "\"ports\":[{\"port\":80,\"nodePort\":30080}]}";
    struct crew_rig rig;
    struct doc service;

    init(&rig, "10.96.0.0/24");
    (void)make(&rig, "a", spec);
    crew_rig_drop(&rig, "services", "a");
    (void)make(&rig, "b", spec);
    service = change(&rig, "b", "{\"type\":\"ExternalName\",\"externalName\":\"a.example\"}");
    assert_null(tree_at(&service, "spec.clusterIP"));
    assert_int_equal(crew_rig_count(&rig, "ipaddresses"), 0);
    (void)make(&rig, "c", spec);
    crew_rig_deinit(&rig);
}

TEST(a_change_keeps_what_the_client_leaves_out)
{
    struct crew_rig rig;
    struct doc before, after;

    init(&rig, "10.96.0.0/24");
    before = make(&rig, "a", "{\"type\":\"NodePort\",\"ports\":[{\"port\":80}]}");
    after = change(&rig, "a", "{\"type\":\"NodePort\",\"ports\":[{\"port\":81}]}");
    assert_string_equal(crew_rig_text(&rig, &before, "spec.clusterIP"),
        crew_rig_text(&rig, &after, "spec.clusterIP"));
    assert_int_equal(node_port(&before, 0), node_port(&after, 0));
    after = change(&rig, "a", "{\"type\":\"ClusterIP\",\"ports\":[{\"port\":81}]}");
    assert_int_equal(node_port(&after, 0), 0);
    after = change(&rig, "a",
        "{\"type\":\"LoadBalancer\",\"externalTrafficPolicy\":\"Local\",\"ports\":[{\"port\":81}]"
        "}");
    assert_in_range(tree_int(tree_at(&after, "spec"), "healthCheckNodePort"), 30000, 32767);
    assert_int_not_equal(
        tree_int(tree_at(&after, "spec"), "healthCheckNodePort"), node_port(&after, 0));
    crew_rig_deinit(&rig);
}

TEST(a_dual_stack_cluster_allocates_both_families)
{
    static const char *const both =
        "{\"ipFamilyPolicy\":\"PreferDualStack\",\"ports\":[{\"port\":80}]}";
    struct crew_rig rig;
    struct doc service;

    init(&rig, "10.96.0.0/24");
    service = make(&rig, "a", both);
    assert_int_equal(tree_count(tree_at(&service, "spec.clusterIPs")), 1);
    assert_refused(&rig, "{\"ipFamilyPolicy\":\"RequireDualStack\",\"ports\":[{\"port\":80}]}",
        "spec.ipFamilyPolicy",
        "Invalid value: \"RequireDualStack\": this cluster is not configured for dual-stack "
        "services");
    assert_refused(&rig, "{\"ipFamilies\":[\"IPv6\"],\"ports\":[{\"port\":80}]}",
        "spec.ipFamilies[0]", "Invalid value: \"IPv6\": not configured on this cluster");
    service = make(&rig, "free", "{\"clusterIP\":\"None\"}");
    assert_int_equal(tree_count(tree_at(&service, "spec.ipFamilies")), 2);
    crew_rig_put(&rig,
        "{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: more}, "
        "spec: {cidrs: ['fd00::/112']}}");
    service = make(&rig, "b", both);
    assert_true(
        text_begins(doc_bytes(&tree_at(&service, "spec.clusterIPs")->elements[1]), "fd00::"));
    crew_rig_deinit(&rig);
}

TEST(an_exhausted_range_is_reported)
{
    struct crew_rig rig;
    struct asked asked;
    struct view *view;
    char name[8];

    init(&rig, "10.96.0.0/29");
    for (int i = 0; i < 6; i++) {
        snprintf(name, sizeof name, "s%d", i);
        (void)make(&rig, name, "{\"ports\":[{\"port\":80}]}");
    }
    view = state_view(rig.state);
    asked = ask(&rig, view, "more", "{\"ports\":[{\"port\":80}]}", NULL);
    assert_int_equal(asked.err, ERR_TOO_MANY);
    assert_string_equal(asked.grant.exhausted, "serviceIP");
    view_release(&view);
    crew_rig_deinit(&rig);
}

/* An import or undelete writes thousands of Services in one command, from one arena. */
TEST(an_allocation_takes_little_memory_however_large_its_command_is)
{
    static struct operation made[COMMAND_OPERATIONS_MAX];
    AUTO(arena_deinit) struct arena arena = {.size_max = 128 << 10};
    AUTO(view_release) struct view *view = NULL;
    struct service_alloc grant = {.made = made, .made_count = COMMAND_OPERATIONS_MAX};
    struct crew_rig rig;
    struct asked first;
    struct tree tree;
    struct doc second;

    init(&rig, "10.96.0.0/16");
    grant.view = view = state_view(rig.state);
    first = ask(&rig, view, "a", "{\"type\":\"NodePort\",\"ports\":[{\"port\":80}]}", NULL);
    grant.namespace = first.grant.namespace;
    grant.name = first.grant.name;
    grant.now = first.grant.now;
    tree_init(&tree, &arena);
    assert_int_equal(
        service_alloc_make(&grant, &tree, &first.service, &first.issues, &second), ERR_OK);
    assert_int_equal(grant.count, 2);
    crew_rig_deinit(&rig);
}

static void assert_allocated(struct crew_rig *rig, const char *address)
{
    char spec[100], message[200];

    snprintf(spec, sizeof spec, "{\"clusterIP\":\"%s\"}", address);
    snprintf(message, sizeof message,
        "Invalid value: [\"%s\"]: failed to allocate IP %s: provided IP is already allocated",
        address, address);
    assert_refused(rig, spec, "spec.clusterIPs", message);
}

TEST(an_address_is_allocated_once_in_any_spelling)
{
    struct crew_rig rig;
    struct doc service;

    init(&rig, "'fd00::/112'");
    service = make(&rig, "a", "{\"clusterIP\":\"fd00::0010\"}");
    assert_true(is_first(&service, "spec.clusterIPs", "fd00::0010"));
    assert_allocated(&rig, "fd00::10");
    assert_allocated(&rig, "FD00::10");
    change(&rig, "a", "{\"type\":\"ExternalName\"}");
    make(&rig, "b", "{\"clusterIP\":\"FD00::10\"}");
    assert_int_equal(crew_rig_count(&rig, "ipaddresses"), 1);
    crew_rig_deinit(&rig);
}

TEST(a_stored_address_with_a_noncanonical_name_is_kept_and_released)
{
    struct crew_rig rig;

    init(&rig, "'fd00::/112'");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {clusterIP: "
                       "'fd00::0010', clusterIPs: ['fd00::0010']}}");
    crew_rig_put(&rig, "{apiVersion: networking.k8s.io/v1, kind: IPAddress, metadata: {name: "
                       "'fd00::0010', labels: {ipaddress.kubernetes.io/managed-by: "
                       "ipallocator.k8s.io}}, spec: {parentRef: {resource: services, namespace: "
                       "default, name: a}}}");
    change(&rig, "a", "{\"clusterIP\":\"fd00::0010\",\"ports\":[{\"port\":80}]}");
    assert_allocated(&rig, "fd00::0010");
    change(&rig, "a", "{\"type\":\"ExternalName\"}");
    assert_int_equal(crew_rig_count(&rig, "ipaddresses"), 0);
    crew_rig_deinit(&rig);
}
