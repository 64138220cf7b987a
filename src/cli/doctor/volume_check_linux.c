/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/volume_check_linux.h"

#include <stdio.h>
#include <sys/statvfs.h>

#include "agent/eviction/largest_volumes_linux.h"
#include "base/auto.h"
#include "base/try.h"
#include "cli/node/node_api.h"
#include "schema/field/field.h"

enum { FREE_PARTS = 10 };

static enum err find_owners(const char *dir, struct largest_volumes *volumes)
{
    AUTO(node_api_deinit) struct node_api api = {0};
    char target[API_CLIENT_TARGET_MAX];
    struct error error = {0};
    struct doc doc;

    TRY(node_api_init(&api, dir, &error));
    (void)snprintf(
        target, sizeof target, "/api/v1/pods?fieldSelector=spec.nodeName%%3D%s", api.login.node);
    TRY(node_api_get(&api, target, &doc, &error));
    FOR_EACH (pod, GET_LIST(&doc, ObjectList.items)) {
        largest_volumes_name_pod(volumes, pod);
    }
    for (size_t i = 0; i < volumes->count && i < LARGEST_VOLUMES_NAMED; i++) {
        struct largest_volume *volume = &volumes->items[i];

        (void)snprintf(target, sizeof target, "/api/v1/persistentvolumes/%s", volume->name);
        if (volume->pod_uid[0] == '\0' && node_api_get(&api, target, &doc, &error) == ERR_OK) {
            largest_volumes_name_claim(volume, &doc);
        }
    }
    return ERR_OK;
}

void volume_check_run(const char *dir, doctor_finding_fn on_finding, void *data)
{
    struct doctor_finding finding = {
        .name = "volumes", .state = DOCTOR_WARNING, .next = "kubectl get pv,trashedvolumes"};
    char text[LARGEST_VOLUMES_TEXT_SIZE];
    struct largest_volumes volumes;
    struct statvfs disk;

    if (statvfs(dir, &disk) != 0 || (disk.f_bavail >= disk.f_blocks / FREE_PARTS &&
                                        disk.f_favail >= disk.f_files / FREE_PARTS)) {
        return;
    }
    largest_volumes_measure(dir, NULL, &volumes);
    if (volumes.count == 0) {
        finding.next[0] = '\0';
    } else {
        (void)!find_owners(dir, &volumes); /* Without the API, the directories' names must do. */
    }
    largest_volumes_describe(&volumes, text);
    (void)snprintf(
        finding.text, sizeof finding.text, "this node's disk is almost full; %.470s", text);
    on_finding(data, &finding);
}
