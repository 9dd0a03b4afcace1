/// Lets a client that sends a POST find out whether the spaces in `a:text, b:int64` belong to the
/// names of members. A POST has no field for `mayTrim`, and earlier nodes would refuse one.
package import Base

extension QueryText {
    /// The places of the columns that may be read without their spaces. The probe has two columns
    /// for each.
    private var spacedPlaces: [Int] {
        let places = columns.indices.filter {
            columns[$0].mayTrim && Self.isValid(path: columns[$0].name.trimmed)
        }
        return Array(places.prefix(Limits.columnsPerQuery / 2))
    }

    /// The query whose missing columns tell the spelling; nil if no name is in doubt.
    package var spaceProbe: QueryText? {
        var probe = QueryText()
        // With this type, nearly all values become null, and the response stays small.
        probe.isInvalidNull = true
        for place in spacedPlaces {
            let column = columns[place]
            probe.columns.append(Column(name: column.name, type: "bool", path: column.path))
            probe.columns.append(
                Column(name: Bytes("\(place)".utf8), type: "bool", path: column.name.trimmed))
        }
        return probe.columns.isEmpty ? nil : probe
    }

    /// Reads a column without its spaces if the probe has found only that spelling.
    package func resolvingSpaces(missingInProbe missing: Set<Bytes>) -> QueryText {
        var text = self
        for place in spacedPlaces {
            let name = columns[place].name
            guard missing.contains(name), !missing.contains(Bytes("\(place)".utf8)) else {
                continue
            }
            text.columns[place].path = name.trimmed
        }
        return text
    }
}
