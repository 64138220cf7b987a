# SPDX-License-Identifier: Apache-2.0
# Each of label, judge and inject is the AdmissionReview that one webhook returns.
package admission

review(response) := {
  "apiVersion": "admission.k8s.io/v1",
  "kind": "AdmissionReview",
  "response": object.union({"uid": input.request.uid}, response),
}

patched(operation) := review({
  "allowed": true,
  "patchType": "JSONPatch",
  "patch": base64.encode(json.marshal([operation])),
})

label := patched({
  "op": "add",
  "path": "/metadata/labels/requested-as",
  "value": lower(concat("-", [input.request.operation, input.request.kind.kind])),
})

# Validation must see the label that the mutation has added.
judge := review({"allowed": false, "status": {"message": "the mutation is missing"}}) if {
  not input.request.object.metadata.labels["requested-as"]
} else := review({"allowed": false, "status": {"code": 403, "message": "no passwords here"}}) if {
  input.request.object.data.password
} else := review({"allowed": true, "warnings": ["checked by OPA"]})

# Not idempotent, so that a second injection into the same pod would show.
inject := patched({
  "op": "add",
  "path": "/spec/containers/-",
  "value": {
    "name": sprintf("sidecar-%d", [count(input.request.object.spec.containers)]),
    "image": "app.example/sidecar:1",
    "args": [input.request.userInfo.username],
  },
})
