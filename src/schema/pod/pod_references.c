/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/pod/pod_references.h"

#include "schema/field/field.h"

/* A field that refers to a resource. A table of them ends with a zero. */
struct source {
    field_id field;
    enum pod_use use;
    const char *resource;
};

static const struct source VARIABLE[] = {
    {FIELD(EnvVar.valueFrom.configMapKeyRef), POD_USE_VARIABLE, "configmaps"},
    {FIELD(EnvVar.valueFrom.secretKeyRef), POD_USE_VARIABLE, "secrets"}, {0}};

static const struct source ENV_FROM[] = {
    {FIELD(EnvFromSource.configMapRef), POD_USE_ENV_FROM, "configmaps"},
    {FIELD(EnvFromSource.secretRef), POD_USE_ENV_FROM, "secrets"}, {0}};

static const struct source VOLUME[] = {{FIELD(Volume.configMap), POD_USE_VOLUME, "configmaps"},
    {FIELD(Volume.secret), POD_USE_VOLUME, "secrets"},
    {FIELD(Volume.persistentVolumeClaim), POD_USE_OTHER, "persistentvolumeclaims"},
    {FIELD(Volume.ephemeral), POD_USE_OTHER, "persistentvolumeclaims"},
    {FIELD(Volume.csi.nodePublishSecretRef), POD_USE_OTHER, "secrets"},
    {FIELD(Volume.csi), POD_USE_OTHER, "csidrivers"},
    {FIELD(Volume.glusterfs), POD_USE_OTHER, "endpoints"},
    {FIELD(Volume.azureFile), POD_USE_OTHER, "secrets"},
    {FIELD(Volume.cephfs.secretRef), POD_USE_OTHER, "secrets"},
    {FIELD(Volume.cinder.secretRef), POD_USE_OTHER, "secrets"},
    {FIELD(Volume.flexVolume.secretRef), POD_USE_OTHER, "secrets"},
    {FIELD(Volume.iscsi.secretRef), POD_USE_OTHER, "secrets"},
    {FIELD(Volume.rbd.secretRef), POD_USE_OTHER, "secrets"},
    {FIELD(Volume.scaleIO.secretRef), POD_USE_OTHER, "secrets"},
    {FIELD(Volume.storageos.secretRef), POD_USE_OTHER, "secrets"}, {0}};

static const struct source PROJECTION[] = {
    {FIELD(VolumeProjection.configMap), POD_USE_PROJECTION, "configmaps"},
    {FIELD(VolumeProjection.secret), POD_USE_PROJECTION, "secrets"},
    {FIELD(VolumeProjection.serviceAccountToken), POD_USE_OTHER, "serviceaccounts"},
    {FIELD(VolumeProjection.clusterTrustBundle), POD_USE_OTHER, "clustertrustbundles"},
    {FIELD(VolumeProjection.podCertificate), POD_USE_OTHER, "podcertificates"}, {0}};

static void visit(const struct doc *item, const struct source *table, const struct doc *mount,
    pod_reference_fn on_found, void *data)
{
    for (const struct source *row = table; row->field != 0; row++) {
        const struct doc *source = field_get(item, row->field);
        struct pod_reference reference = {
            .use = row->use, .resource = row->resource, .mount = mount};

        if (source == NULL) {
            continue;
        }
        if (row->use != POD_USE_OTHER) {
            reference.is_secret = strcmp(row->resource, "secrets") == 0;
            reference.is_optional = GET_BOOL(source, SecretVolumeSource.optional);
            reference.name = reference.is_secret && row->use == POD_USE_VOLUME
                                 ? GET_TEXT(source, SecretVolumeSource.secretName)
                                 : GET_TEXT(source, LocalObjectReference.name);
            reference.variable = GET_TEXT(table == VARIABLE ? item : NULL, EnvVar.name);
            reference.key = GET_TEXT(source, SecretKeySelector.key);
            reference.items = GET(source, SecretVolumeSource.items);
        }
        on_found(data, &reference);
    }
}

void pod_references_of_env(const struct doc *container, pod_reference_fn on_found, void *data)
{
    FOR_EACH (variable, GET_LIST(container, Container.env)) {
        visit(variable, VARIABLE, NULL, on_found, data);
    }
    FOR_EACH (source, GET_LIST(container, Container.envFrom)) {
        visit(source, ENV_FROM, NULL, on_found, data);
    }
}

static void visit_volumes(
    const struct doc *spec, const struct doc *mount, pod_reference_fn on_found, void *data)
{
    FOR_EACH (volume, GET_LIST(spec, PodSpec.volumes)) {
        if (mount != NULL &&
            !bytes_are_equal(GET_TEXT(volume, Volume.name), GET_TEXT(mount, VolumeMount.name))) {
            continue;
        }
        visit(volume, VOLUME, mount, on_found, data);
        FOR_EACH (source, GET_LIST(volume, Volume.projected.sources)) {
            visit(source, PROJECTION, mount, on_found, data);
        }
    }
}

void pod_references_of_volumes(const struct doc *spec, pod_reference_fn on_found, void *data)
{
    visit_volumes(spec, NULL, on_found, data);
}

void pod_references_of_mounts(
    const struct doc *spec, const struct doc *container, pod_reference_fn on_found, void *data)
{
    FOR_EACH (mount, GET_LIST(container, Container.volumeMounts)) {
        visit_volumes(spec, mount, on_found, data);
    }
}
