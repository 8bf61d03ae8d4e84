# Programs and libraries are installed without their debug sections, which are most of their size. The install
# component `debug` adds them to an existing installation.
include_guard()

# weir_installed_path(VARIABLE TARGET DIRECTORY): the installed file, as text for install(CODE).
function(weir_installed_path variable target directory)
  if(NOT IS_ABSOLUTE "${directory}")
    set(directory "\${CMAKE_INSTALL_PREFIX}/${directory}")
  endif()
  set(${variable} "\$ENV{DESTDIR}${directory}/$<TARGET_FILE_NAME:${target}>" PARENT_SCOPE)
endfunction()

# weir_strip_library(TARGET): call it after install(TARGETS). A static library cannot refer to a separate file, so the
# component `debug` replaces it with the complete one.
function(weir_strip_library target)
  weir_installed_path(library ${target} "${CMAKE_INSTALL_LIBDIR}")
  # A failure is not fatal: a library that strip cannot read, such as one of LLVM bitcode, stays complete.
  install(CODE "execute_process(COMMAND \"${CMAKE_STRIP}\" --strip-debug \"${library}\")")
  install(FILES $<TARGET_FILE:${target}> TYPE LIB COMPONENT debug EXCLUDE_FROM_ALL)
endfunction()

# weir_install_program(TARGET COMPONENT STRIP_OPTION): the component `debug` writes bin/.debug/TARGET.debug, and adds
# the link that leads gdb there to the installed program.
function(weir_install_program target component strip_option)
  weir_installed_path(program ${target} "${CMAKE_INSTALL_BINDIR}")
  weir_installed_path(debug ${target} "${CMAKE_INSTALL_BINDIR}/.debug")
  install(TARGETS ${target} COMPONENT ${component})
  install(CODE "
    if(NOT CMAKE_INSTALL_DO_STRIP)
      execute_process(COMMAND \"${CMAKE_STRIP}\" ${strip_option} \"${program}\" COMMAND_ERROR_IS_FATAL ANY)
    endif()" COMPONENT ${component})
  install(DIRECTORY DESTINATION ${CMAKE_INSTALL_BINDIR}/.debug COMPONENT debug EXCLUDE_FROM_ALL)
  # The program is replaced, not modified, because it may be running.
  install(CODE "
    if(EXISTS \"${program}\")
      message(STATUS \"Installing: ${debug}.debug\")
      execute_process(COMMAND \"${CMAKE_OBJCOPY}\" --only-keep-debug \"$<TARGET_FILE:${target}>\" \"${debug}.debug\"
                      COMMAND_ERROR_IS_FATAL ANY)
      execute_process(COMMAND \"${CMAKE_OBJCOPY}\" --remove-section=.gnu_debuglink
                      \"--add-gnu-debuglink=${debug}.debug\" \"${program}\" \"${debug}\" COMMAND_ERROR_IS_FATAL ANY)
      file(RENAME \"${debug}\" \"${program}\")
    endif()" COMPONENT debug EXCLUDE_FROM_ALL)
endfunction()
