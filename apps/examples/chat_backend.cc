// A chat backend. Each line of the input is a request, `USER TEXT`, as a web server would get it.
#include <weir/main/start.h>
#include <weir/state/json_serde.h>

#include <iostream>

struct Trip {
  std::string city;
  std::int64_t changes = 0;
};
WEIR_JSON(Trip, city, changes)

constexpr weir::Topic<std::string, std::string> kRequests{"requests"};  // by user
constexpr weir::Topic<std::string, std::string> kReplies{"replies"};
constexpr weir::Lanes<std::string, std::string, Trip> kTrips{"trips"};

weir::Outcome book(const weir::Record<std::string, std::string>& request,
                   decltype(kTrips)::Context& lane) {
  if (!request.value.starts_with("to ")) {
    return weir::Outcome::dead({weir::Errc::kInvalidRecord, "say 'to CITY'"});
  }
  const std::string city = request.value.substr(3);
  std::optional<Trip>& trip = lane.state();
  lane.forward({request.key, trip ? "changed " + trip->city + " to " + city : "booked " + city});
  trip = Trip{city, trip ? trip->changes + 1 : 0};
  return weir::Outcome::ok();
}

weir::Status serve() {
  weir::StreamBuilder builder;
  builder.from(kRequests).in_lanes(kTrips, {.lanes = {.workers_max = 64}}, book).to(kReplies);
  WEIR_TRY_ASSIGN(auto app,
                  weir::start(std::move(builder), {.application_id = "chat", .data = "weir-data"}));
  const auto trips = app.store(kTrips.store<std::string>());
  for (std::string user, text; std::cin >> user >> std::ws && std::getline(std::cin, text);) {
    const auto replies = app.call(kRequests, user, text, kReplies, std::chrono::seconds(30));
    if (!replies.ok()) {
      std::cout << user << ": " << replies.error().message() << '\n';
      continue;
    }
    WEIR_TRY_ASSIGN(const std::optional<Trip> trip, trips.get(user));
    std::cout << user << ": " << replies->front().value << " (changes: " << trip.value().changes
              << ")\n";
  }
  return app.close();
}

int main() {
  const weir::Status served = serve();
  std::cerr << (served.ok() ? "" : served.error().message() + "\n");
  return served.ok() ? 0 : 1;
}
