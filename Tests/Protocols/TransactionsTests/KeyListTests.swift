// A list of keys against a plain array, in each of its three ways to search.
import Base
import Testing
import Transactions

@Suite struct KeyListTests {
    @Test(arguments: [0, 3, 8, 40])
    func itFindsWhatAnArrayFinds(ascendingKeys: Int) {
        var generator = SeededGenerator(seed: UInt64(ascendingKeys))
        let ascending = (0..<ascendingKeys).map { UInt8(2 * $0) }
        let drawn = (0..<200).map { _ in UInt8.random(in: 0..<100, using: &generator) }
        var (list, model) = (KeyList(), [Key]())
        for key in (ascending + ascending + drawn).map({ Key([$0]) }) {
            let place = list.add(key)
            #expect(place == model.firstIndex(of: key))
            if place == nil { model.append(key) }
        }
        #expect(list.keys == model && (model + model).ascending == model.sorted())
    }
}
