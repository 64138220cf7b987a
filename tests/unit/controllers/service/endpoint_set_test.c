/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/service/endpoint.h"

#include "base/text.h"
#include "controllers/lookup.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

/* A pod of the Service "web", with extra fields for its spec and status. */
#define POD(name, ports, spec, status)                                                             \
    "{apiVersion: v1, kind: Pod, metadata: {name: " name ", labels: {app: web}}, spec: "           \
    "{containers: [{name: c, image: i, ports: [" ports "]}]" spec "}, status: {" status "}}"
#define HTTP(port) "{name: http, containerPort: " port "}"
#define READY ", conditions: [{type: Ready, status: 'True'}]"

static struct crew_rig rig;
static struct view *view;
static struct reactor_input input;
static struct tree tree;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_init(&rig, (const struct reactor *const[]){NULL}, 0);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    view_release(&view);
    crew_rig_deinit(&rig);
    return 0;
}

static void put_service(const char *more)
{
    char yaml[512];

    snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, "
        "ports: [{name: main, port: 80, targetPort: http}]%s}}",
        more);
    crew_rig_put(&rig, yaml);
}

static struct endpoint_set read_set(void)
{
    struct object_key key = object_key_of("", "services", "default", "web");
    struct endpoint_set set;

    view_release(&view);
    view = state_view(rig.state);
    input = (struct reactor_input){.view = view, .arena = &rig.arena};
    tree_init(&tree, &rig.arena);
    assert_int_equal(endpoint_set_read(&input, &tree, view_get(view, &key), &set), ERR_OK);
    return set;
}

TEST_WITH(only_pods_that_can_be_reached_are_endpoints, setup, teardown)
{
    struct endpoint_set set;

    put_service("");
    crew_rig_put(&rig, POD("up", HTTP("8080"), "", "podIP: 10.0.0.1" READY));
    crew_rig_put(&rig, POD("new", HTTP("8080"), "", "phase: Pending"));
    crew_rig_put(&rig, POD("done", HTTP("8080"), "", "phase: Succeeded, podIP: 10.0.0.3"));
    crew_rig_put(&rig, POD("slow", HTTP("8080"), "", "podIP: 10.0.0.4"));
    set = read_set();
    assert_int_equal(set.count, 2);
    assert_true(text_is(set.items[0].pod.key.name, "up"));
    assert_true(set.items[0].is_ready);
    assert_true(text_is(set.items[1].pod.key.name, "slow"));
    assert_false(set.items[1].is_ready);
    put_service(", publishNotReadyAddresses: true");
    set = read_set();
    assert_true(set.items[1].is_ready);
}

TEST_WITH(pods_with_equal_ports_are_one_group, setup, teardown)
{
    struct endpoint_set set;

    put_service("");
    crew_rig_put(&rig, POD("a", HTTP("8080"), "", "podIP: 10.0.0.1"));
    crew_rig_put(&rig, POD("b", HTTP("9090"), "", "podIP: 10.0.0.2"));
    crew_rig_put(&rig, POD("c", HTTP("8080"), "", "podIP: 10.0.0.3"));
    crew_rig_put(&rig, POD("d", "{name: other, containerPort: 1}", "", "podIP: 10.0.0.4"));
    set = read_set();
    assert_int_equal(set.count, 4);
    assert_int_equal(set.groups_count, 3);
    assert_int_equal(set.items[0].group, set.items[2].group);
    assert_int_not_equal(set.items[0].group, set.items[1].group);
    assert_int_equal(tree_int(&set.groups[set.items[1].group].elements[0], "port"), 9090);
    assert_int_equal(set.groups[set.items[3].group].count, 0); /* The pod lacks the named port. */
}

TEST_WITH(an_endpoint_has_the_zone_of_its_node, setup, teardown)
{
    struct endpoint_set set;

    put_service("");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: one, labels: "
                       "{topology.kubernetes.io/zone: east}}}");
    crew_rig_put(&rig, POD("a", HTTP("1"), ", nodeName: one", "podIP: 10.0.0.1"));
    crew_rig_put(&rig, POD("b", HTTP("1"), "", "podIP: 10.0.0.2"));
    set = read_set();
    assert_true(text_is(set.items[0].zone, "east"));
    assert_int_equal(set.items[1].zone.size, 0);
}

TEST_WITH(a_pod_has_a_hostname_if_its_subdomain_is_the_service, setup, teardown)
{
    struct endpoint_set set;
    struct doc target;

    put_service("");
    crew_rig_put(&rig, POD("a", HTTP("1"), ", hostname: x, subdomain: web", "podIP: 10.0.0.1"));
    crew_rig_put(&rig, POD("b", HTTP("1"), ", hostname: x, subdomain: web2", "podIP: 10.0.0.2"));
    crew_rig_put(&rig, POD("c", HTTP("1"), ", subdomain: web", "podIP: 10.0.0.3"));
    set = read_set();
    assert_true(endpoint_set_has_name(&set, &set.items[0]));
    assert_false(endpoint_set_has_name(&set, &set.items[1]));
    assert_false(endpoint_set_has_name(&set, &set.items[2]));
    target = endpoint_set_target(&tree, &set.items[1]);
    assert_true(text_is(tree_text(&target, "kind"), "Pod"));
    assert_true(text_is(tree_text(&target, "name"), "b"));
    assert_int_equal(tree_text(&target, "uid").size, 36);
}
