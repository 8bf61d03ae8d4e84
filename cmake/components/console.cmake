# weir::console: the web console and its JSON API.
weir_needs(console weir::schemas)
file(GLOB console_sources CONFIGURE_DEPENDS apps/lib/console/*.cc)
file(GLOB console_headers CONFIGURE_DEPENDS apps/lib/console/include/weir/console/*.h)
weir_library(console DEPENDS report registry SOURCES ${console_sources} HEADERS ${console_headers}
  BASE_DIR apps/lib/console/include)
target_compile_definitions(weir_console PRIVATE WEIR_VERSION="${PROJECT_VERSION}")

# The front end is compiled into the library.
set(console_web ${PROJECT_SOURCE_DIR}/apps/lib/console/web)
file(GLOB_RECURSE console_files CONFIGURE_DEPENDS
  ${console_web}/*.html ${console_web}/*.css ${console_web}/*.js ${console_web}/*.svg ${console_web}/*.txt)
set(console_pages "")
foreach(file IN LISTS console_files)
  file(RELATIVE_PATH path ${console_web} ${file})
  list(APPEND console_pages /${path}=${file})
endforeach()

# Without these two, the console shows tables in place of the graph and the charts.
find_file(WEIR_DAGRE_JS dagre.min.js PATHS /usr/share/nodejs/dagre/dist NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH
  DOC "dagre 0.8 for the console (Debian: node-dagre-layout); OFF: none")
find_file(WEIR_CHART_JS chart.min.js PATHS /usr/share/javascript/chart.js NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH
  DOC "Chart.js 3.9 for the console (Debian: libjs-chart.js); OFF: none")
foreach(library dagre chart)
  string(TOUPPER WEIR_${library}_JS variable)
  if(${variable} AND EXISTS "${${variable}}")
    list(APPEND console_files ${${variable}})
    list(APPEND console_pages /vendor/${library}.min.js=${${variable}})
  else()
    message(STATUS "The console is built without ${library}.min.js; run scripts/setup --console or set ${variable}")
  endif()
endforeach()

set(console_embedded ${PROJECT_BINARY_DIR}/generated/console/embedded_web_files.cc)
set(console_embedder ${PROJECT_SOURCE_DIR}/scripts/embed_web_files.py)
add_custom_command(OUTPUT ${console_embedded} DEPENDS ${console_embedder} ${console_files} VERBATIM
  COMMAND ${WEIR_PYTHON} ${console_embedder} ${console_embedded} ${console_pages}
  COMMENT "Embedding the console's front end")
# Without a target of its own, the command would wait for every library that the console links.
add_custom_target(weir_console_pages DEPENDS ${console_embedded})
add_dependencies(weir_console weir_console_pages)
target_sources(weir_console PRIVATE ${console_embedded})
install(FILES ${console_web}/third_party_licenses.txt DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT programs)
