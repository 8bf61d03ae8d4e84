// Handles each traveller's requests in order, and different travellers concurrently.
#include <weir/main.h>
#include <weir/state/json_serde.h>

struct Request {
  std::string user;
  std::string city;
};
WEIR_JSON(Request, user, city)

int main(int argc, char** argv) {
  weir::SessionProcessorOptions pool;
  pool.lanes.workers_max = 64;  // threads are added while handlers block
  weir::StreamBuilder builder;
  builder.from(weir::Topic<std::string, Request>{"requests"})
      .in_lanes(weir::Lanes<std::string, std::string, std::string>{"trips"}, pool,
                [](const weir::Record<std::string, Request>& request, auto& session) {
                  auto& booked = session.state();
                  const std::string action = booked ? "changed " + *booked + " to " : "booked ";
                  booked = request.value.city;
                  session.forward({request.key, action + request.value.city});
                  return weir::Outcome::ok();  // or retry(cause), or dead(cause)
                })
      .to(weir::Topic<std::string, std::string>{"confirmations"});
  return weir::run_main(argc, argv, std::move(builder).build(), {.application_id = "bookings"});
}
