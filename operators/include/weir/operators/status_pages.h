#pragma once

#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/http_status.h>
#include <weir/runtime/metrics.h>

#include <string>
#include <string_view>
#include <vector>

/// @file
/// The pages that report the metrics, health and status of a program through `HttpEndpoint::open()`.

namespace weir {

class App;
class SessionProcessor;

/// A file in a program's state folder, `<state.dir>/<application.id or group>/`. If it has the
/// `HOST:PORT` of the status pages, `weir session` and `weir console` find them there.
inline constexpr std::string_view kHttpAddressFile = "http.address";

/// Returns the pages `/metrics`, `/health`, `/live`, `/ready` and `/sessions`. `/sessions?session=S`
/// selects one session. The processor must outlive the endpoint.
HttpPages session_pages(SessionProcessor& processor);

/// Returns the pages `/metrics`, `/health`, `/live`, `/ready`, `/tasks`, `/snapshot`, `/stores` and,
/// if the topology has lanes, `/sessions`. The application must outlive the endpoint.
HttpPages app_pages(App& app);

}  // namespace weir
