// Counts how often each room's temperature rose from one reading to the next.
#include <weir/main.h>
#include <weir/state/json_serde.h>

struct Reading {
  std::string room;
  double celsius = 0;
  std::chrono::sys_seconds at;
};
WEIR_JSON(Reading, room, celsius, at)

constexpr weir::Topic<std::string, Reading> kReadings{"readings"};
constexpr weir::Keyed<std::string, double, double> kPrevious{"previous"};

int main(int argc, char** argv) {
  weir::StreamBuilder builder;
  builder.from(kReadings, &Reading::at)
      .group_by(&Reading::room)
      .process(kPrevious,
               [](const weir::Record<std::string, Reading>& reading, auto& room) {
                 const double celsius = reading.value.celsius;
                 if (room.state().has_value() && celsius > *room.state()) {
                   room.forward({reading.key, celsius});
                 }
                 room.state() = celsius;
               })
      .group_by_key()
      .count("counts")
      .to("rises");
  return weir::run_main(argc, argv, std::move(builder).build(), {.application_id = "rises"});
}
