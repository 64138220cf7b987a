/* SPDX-License-Identifier: Apache-2.0 */
#include "crd/crd.h"
