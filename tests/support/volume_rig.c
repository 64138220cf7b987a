/* SPDX-License-Identifier: Apache-2.0 */
#include "support/volume_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "controllers/roster.h"

static void put(struct crew_rig *rig, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void put(struct crew_rig *rig, const char *format, ...)
{
    char yaml[1024];
    va_list arguments;

    va_start(arguments, format);
    assert_in_range(vsnprintf(yaml, sizeof yaml, format, arguments), 1, sizeof yaml - 1);
    va_end(arguments);
    crew_rig_put(rig, yaml);
    crew_rig_settle(rig);
}

static void put_node(struct crew_rig *rig, const char *name)
{
    put(rig,
        "{apiVersion: v1, kind: Node, metadata: {name: %s, labels: {kubernetes.io/hostname: %s}}, "
        "status: {allocatable: {cpu: \"4\", memory: 4Gi, pods: \"110\"}, conditions: [{type: "
        "Ready, status: \"True\"}]}}",
        name, name);
}

static void put_class(
    struct crew_rig *rig, const char *name, const char *maker, const char *mode, const char *more)
{
    put(rig,
        "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: %s%s}, provisioner: "
        "%s, allowVolumeExpansion: true, volumeBindingMode: %s}",
        name, more, maker, mode);
}

void volume_rig_init(struct crew_rig *rig)
{
    static const struct reactor *const reactors[] = {
        &scheduler_reactor, &volume_claims_reactor, &volume_phase_reactor, &volume_trash_reactor};

    crew_rig_lead(rig, reactors, sizeof reactors / sizeof reactors[0]);
    put_node(rig, "n1");
    put_node(rig, "n2");
    put_class(rig, "local", "reckon.dev/local", "WaitForFirstConsumer",
        ", creationTimestamp: \"2026-01-01T00:00:00Z\", annotations: "
        "{storageclass.kubernetes.io/is-default-class: \"true\", reckon.dev/trash-retention: 0s}");
    put_class(rig, "shelf", "kubernetes.io/no-provisioner", "Immediate", "");
    put_class(rig, "outside", "example.com/maker", "WaitForFirstConsumer", "");
}

void volume_rig_claim(struct crew_rig *rig, const char *name, const char *class, const char *size)
{
    put(rig,
        "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %s, finalizers: "
        "[kubernetes.io/pvc-protection]}, spec: {accessModes: [ReadWriteOnce], storageClassName: "
        "%s, resources: {requests: {storage: %s}}}}",
        name, class, size);
}

void volume_rig_volume(struct crew_rig *rig, const char *name, const char *class, const char *size)
{
    put(rig,
        "{apiVersion: v1, kind: PersistentVolume, metadata: {name: %s, finalizers: "
        "[kubernetes.io/pv-protection]}, spec: {accessModes: [ReadWriteOnce], storageClassName: "
        "%s, capacity: {storage: %s}, hostPath: {path: /data}}}",
        name, class, size);
}

void volume_rig_pod(struct crew_rig *rig, const char *name, const char *claim, const char *spec)
{
    put(rig,
        "{apiVersion: v1, kind: Pod, metadata: {name: %s}, spec: {containers: [{name: c, image: "
        "i}], volumes: [{name: v, persistentVolumeClaim: {claimName: %s}}]%s}}",
        name, claim, spec);
}

void volume_rig_assert(struct crew_rig *rig, const char *resource, const char *name,
    const char *path, const char *expected)
{
    struct doc doc = crew_rig_get(rig, resource, name);

    assert_string_equal(crew_rig_text(rig, &doc, path), expected);
}

bool volume_rig_is_told(struct crew_rig *rig, const char *message)
{
    for (uint32_t i = 0; i < crew_rig_count(rig, "events"); i++) {
        struct doc event = crew_rig_nth(rig, "events", i);

        if (strcmp(crew_rig_text(rig, &event, "message"), message) == 0 ||
            strcmp(crew_rig_text(rig, &event, "note"), message) == 0) {
            return true;
        }
    }
    return false;
}
