# SPDX-License-Identifier: Apache-2.0
# The release build in a virtual machine. It takes minutes, so it starts early.
if(RECKON_CHECK)
    add_test(NAME vm/host COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/host_test.py
        ${PROJECT_SOURCE_DIR}/build/release/reckon ${length})
    set_tests_properties(vm/host PROPERTIES LABELS vm ${computes} TIMEOUT 3600 COST 100
        SKIP_RETURN_CODE 77)
endif()
