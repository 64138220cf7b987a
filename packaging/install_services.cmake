# SPDX-License-Identifier: Apache-2.0
# Runs during `cmake --install`, because --prefix may differ from the prefix of the configuration.
# The caller sets source_dir, binary_dir, bindir and sysconfdir.
set(prefix ${CMAKE_INSTALL_PREFIX})
cmake_path(ABSOLUTE_PATH prefix NORMALIZE)
cmake_path(ABSOLUTE_PATH bindir BASE_DIRECTORY ${prefix} OUTPUT_VARIABLE CMAKE_INSTALL_FULL_BINDIR)
set(base ${prefix})
if(prefix MATCHES "^/usr/?$")
    set(base /)
endif()
cmake_path(ABSOLUTE_PATH sysconfdir BASE_DIRECTORY ${base}
    OUTPUT_VARIABLE CMAKE_INSTALL_FULL_SYSCONFDIR)

file(GLOB has_unit /etc/systemd/system/reckon-server.service
    /usr/lib/systemd/system/reckon-server.service
    /usr/local/lib/systemd/system/reckon-server.service)

foreach(unit reckon-server reckon-agent)
    configure_file(${source_dir}/${unit}.service.in ${binary_dir}/${unit}.service @ONLY)
    file(INSTALL ${binary_dir}/${unit}.service DESTINATION ${prefix}/lib/systemd/system)
endforeach()

configure_file(${source_dir}/server-user.conf.in ${binary_dir}/server-user.conf @ONLY)
file(INSTALL ${binary_dir}/server-user.conf DESTINATION ${prefix}/share/reckon)

set(is_new FALSE)
if("$ENV{DESTDIR}" STREQUAL "" AND NOT EXISTS ${CMAKE_INSTALL_FULL_SYSCONFDIR}/reckon/server.yaml)
    set(is_new TRUE)
endif()

# A package creates its configuration files when it is installed. Existing ones are kept.
foreach(name server.yaml agent.yaml)
    if("$ENV{DESTDIR}" STREQUAL "" AND NOT EXISTS ${CMAKE_INSTALL_FULL_SYSCONFDIR}/reckon/${name})
        file(INSTALL ${source_dir}/${name} DESTINATION ${CMAKE_INSTALL_FULL_SYSCONFDIR}/reckon)
    endif()
endforeach()

# The server of a new installation runs as its own user. The drop-in would also apply to a unit
# under another prefix, and systemd finds units only under these two.
if(is_new)
    set(confine ${CMAKE_INSTALL_FULL_BINDIR}/reckon service confine)
    set(result 1)
    if(prefix MATCHES "^/usr(/local)?/?$" AND NOT has_unit)
        execute_process(COMMAND ${confine} RESULT_VARIABLE result)
    endif()
    if(NOT result EQUAL 0)
        list(JOIN confine " " confine)
        message(STATUS "reckon-server.service runs as root until you run: ${confine}")
    endif()
endif()
