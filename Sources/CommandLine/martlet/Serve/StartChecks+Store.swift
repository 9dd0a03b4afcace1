/// The checks that read what the data directory already has. They change nothing in it.
internal import CommandSupport
internal import RocksStorage
internal import Runtime
internal import Settings
internal import Storage

extension StartChecks {
    /// Returns nil if the directory is missing or empty.
    func storedIdentity() throws(StartError) -> StoreIdentity? {
        guard resolvedPath(settings.dataDirectory) != nil else { return nil }
        do throws(DataDirectoryError) {
            guard case .store(let identity) = try DataDirectory.inspect(settings.dataDirectory)
            else { return nil }
            return identity
        } catch {
            throw startError(error)
        }
    }

    /// Returns nil unless a first start has completed the store.
    func lookAtStore<Found>(_ read: (DataDirectory) throws -> Found) throws(StartError) -> Found? {
        let (path, keys) = (settings.dataDirectory, try masterKeys())
        guard resolvedPath(path) != nil else { return nil }
        do {
            return try DataDirectory(lookingAt: path, masterKeys: keys).map(read)
        } catch let error as StorageError {
            throw startError(error)
        } catch let error as DataDirectoryError {
            throw startError(error)
        } catch {
            throw startError(StorageError.failed("\(error)"))
        }
    }

    /// Compares `--replicas` with an existing store. Returns nil if there is nothing to say.
    ///
    /// The founder knows its first value, and refuses one that was edited in vain. Another store
    /// cannot tell an edit from a value that `martlet settings` has replaced since its join, and
    /// that must not keep it from starting.
    func replicas() -> Assessment? {
        guard let wanted = settings.replicas else { return nil }
        do throws(StartError) {
            let verdict = try lookAtStore { directory -> Assessment? in
                guard let first = try directory.readFounding() else {
                    let fact = "--replicas is ignored, because this store has a cluster already"
                    let advice = "martlet settings   # --replicas \(wanted) changes its value"
                    return .warning(Diagnosis(.warning, "replicas_ignored", fact, advice: advice))
                }
                guard first != wanted else { return nil }
                let stored = try StoppedStore.storedReplicas(directory) ?? first
                return stored == wanted ? nil : .failed(replicasDiffer(from: stored))
            }
            return verdict ?? nil
        } catch {
            return .failed(error)
        }
    }

    func replicasDiffer(from count: Int) -> StartError {
        .settings(
            .ineffective(
                .replicas, origin: layers.stated[.replicas]?.origin ?? .default,
                circumstance: "on an existing cluster, which keeps \(count) of each region",
                advice: layers.removal(of: .replicas)
                    + "   # then: martlet settings --replicas \(settings.replicas ?? count)"))
    }
}
