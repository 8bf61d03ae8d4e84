// Joins each parcel with the table of addresses.
#include <weir/main.h>
#include <weir/state/json_serde.h>

struct Parcel {
  std::string customer;
  std::string item;
};
WEIR_JSON(Parcel, customer, item)
struct Address {
  std::string customer;
  std::string city;
};
WEIR_JSON(Address, customer, city)

int main(int argc, char** argv) {
  weir::StreamBuilder builder;
  const auto addresses = builder.table_from(weir::Topic<std::string, Address>{"addresses"},
                                            "addresses", weir::kLoadFirst);
  const auto label = [](const Parcel& parcel, const Address* address) {
    return parcel.item + (address != nullptr ? " to " + address->city : " has no address");
  };
  builder.from(weir::Topic<std::string, Parcel>{"parcels"})
      .select_key(&Parcel::customer)
      .left_join("by-customer", addresses, label)
      .to("labels");
  return weir::run_main(argc, argv, std::move(builder).build(), {.application_id = "parcels"});
}
