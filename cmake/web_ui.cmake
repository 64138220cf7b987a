# SPDX-License-Identifier: Apache-2.0
# The files of `reckon ui` as C constants (${page_files}), and the licence texts of the D3 modules
# among them (${d3_copyright}).

find_path(RECKON_D3_DIR d3-zoom/package.json NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH
    PATHS ${PROJECT_SOURCE_DIR}/build/node_modules /usr/share/nodejs
    DOC "The directory that contains d3-scale and d3-zoom")

# d3-scale, d3-zoom and what they depend on, in load order.
foreach(name array collection color dispatch ease format time timer selection interpolate
        time-format drag transition scale zoom)
    set(script ${RECKON_D3_DIR}/d3-${name}/dist/d3-${name}.min.js)
    set(licence ${RECKON_D3_DIR}/d3-${name}/LICENSE)
    if(NOT EXISTS ${licence})
        set(licence /usr/share/doc/node-d3-${name}/copyright)
    endif()
    if(NOT EXISTS ${script} OR NOT EXISTS ${licence})
        message(FATAL_ERROR "d3-${name} or its licence is missing from ${RECKON_D3_DIR}. On "
            "Debian, run tools/install build. Elsewhere, run "
            "`npm install --prefix build d3-scale@2 d3-zoom@1`.")
    endif()
    list(APPEND d3_scripts ${script})
    file(READ ${licence} text)
    string(APPEND d3_licences "\n==== d3-${name} ====\n\n${text}")
endforeach()

set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
set(d3_copyright ${generated}/copyright.d3)
file(WRITE ${d3_copyright} "The web UI in the reckon binary includes these modules of D3.\n"
    "${d3_licences}")
add_custom_command(OUTPUT ${generated}/d3.js
    COMMAND ${CMAKE_COMMAND} -E cat ${d3_scripts} > ${generated}/d3.js
    DEPENDS ${d3_scripts} VERBATIM)

file(GLOB page_parts CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/src/ui/page/*)
list(APPEND page_parts ${generated}/d3.js)
set(page_files ${generated}/page_files.c)
add_custom_command(OUTPUT ${page_files}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tools/page_files.py ${page_files}
        ${page_parts}
    DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/tools/page_files.py ${page_parts} VERBATIM)
