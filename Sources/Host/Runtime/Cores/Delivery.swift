/// An event for a unit of a core.
internal import Node

struct Delivery: Sendable {
    var unit: UnitAddress.Unit
    var event: Event

    init(to unit: UnitAddress.Unit, _ event: Event) {
        self.unit = unit
        self.event = event
    }
}
