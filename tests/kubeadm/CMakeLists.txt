# SPDX-License-Identifier: Apache-2.0
# Real kubelets and kubeadm. Exit code 77: not root, or no micromamba or containerd.
if(RECKON_FUZZ OR RECKON_SANITIZE STREQUAL "thread" OR NOT TARGET reckon)
    return()
endif()

foreach(name kubelets takeover)
    set(script ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
    add_test(NAME kubeadm/${name} COMMAND ${Python3_EXECUTABLE} -B ${script}
        $<TARGET_FILE:reckon>)
    set_tests_properties(kubeadm/${name} PROPERTIES LABELS kubeadm ${computes} TIMEOUT 2400 COST -1
        RESOURCE_LOCK kubeadm SKIP_RETURN_CODE 77 ENVIRONMENT "${sanitizer_environment}")
endforeach()
