# weir::report: the queries and their JSON, which the weir tool and the console share.
weir_needs(report weir::schemas)
file(GLOB report_sources CONFIGURE_DEPENDS apps/lib/report/*.cc)
weir_library(report DEPENDS server operators schemas SOURCES ${report_sources})
