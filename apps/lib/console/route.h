#pragma once

#include "apps/lib/console/request.h"

#include <functional>
#include <string>
#include <vector>

namespace weir::console {

// What a route may change. The console refuses a write unless writes are enabled, and logs it.
enum class Effect {
  kNone,            // GET
  kWrite,           // POST
  kWriteIfExecute,  // POST; only a preview unless the body has "execute": true
};

// One operation of the JSON API. Its handler runs after authentication, on any thread and at the
// same time as others. It may block, and it checks the caller's permissions itself.
struct Route {
  std::string path;  // below /api/v1, such as "/topics/{topic}/records"
  Effect effect = Effect::kNone;
  std::vector<std::string> query = {};  // the parameters that it accepts; any other is an error
  std::function<Result<Json>(Request&)> handler = {};
  // Set if the response is not JSON. The handler then returns the body as a string.
  std::string content_type = {};
};

// Each is called once for a console. State that outlives a request is captured by the handlers.
std::vector<Route> cluster_routes();
std::vector<Route> record_routes();
std::vector<Route> application_routes();

}  // namespace weir::console
