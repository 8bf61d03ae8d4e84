#include <weir/main.h>
#include <weir/state/json_serde.h>

struct Request {
  std::string user, city;
};
WEIR_JSON(Request, user, city)
int main(int argc, char** argv) {
  const auto book = [](const weir::Record<std::string, Request>& request, auto& lane) {
    const auto old = std::exchange(lane.state(), request.value.city);
    lane.forward({request.key, (old ? "changed " + *old + " to " : "booked ") + *lane.state()});
    return weir::Outcome::ok();  // or retry(cause), or dead(cause)
  };
  weir::StreamBuilder builder;
  builder.from(weir::Topic<std::string, Request>{"requests"})
      .in_lanes(weir::Lanes<std::string, std::string, std::string>{"trips"},
                {.lanes = {.workers_max = 64}}, book)  // up to 64 travellers at once
      .to(weir::Topic<std::string, std::string>{"confirmations"});
  return weir::run_main(argc, argv, std::move(builder).build(), {.application_id = "bookings"});
}
