# SPDX-License-Identifier: Apache-2.0
terraform {
  required_providers {
    kubernetes = { source = "registry.terraform.io/hashicorp/kubernetes" }
  }
}

provider "kubernetes" {
  config_path = "kubeconfig"
}

# 0: no Widget. The provider needs the definition before it can plan one.
variable "size" {
  type = number
}

resource "kubernetes_manifest" "settings" {
  manifest = {
    apiVersion = "v1"
    kind       = "ConfigMap"
    metadata   = { name = "settings", namespace = "default" }
    data       = { size = tostring(var.size) }
  }
}

resource "kubernetes_manifest" "definition" {
  manifest = yamldecode(file("widgets.yaml"))
  wait {
    condition {
      type   = "Established"
      status = "True"
    }
  }
}

resource "kubernetes_manifest" "widget" {
  count      = var.size > 0 ? 1 : 0
  depends_on = [kubernetes_manifest.definition]
  manifest = {
    apiVersion = "example.com/v1"
    kind       = "Widget"
    metadata   = { name = "first", namespace = "default" }
    spec = {
      size  = var.size
      ratio = 0.5
      ports = [{ name = "web", port = 80 }, { name = "admin", port = "metrics" }]
    }
  }
}
