// Public keys, and a JWT of each algorithm that PyJWT has signed with their private keys.
import API
import Base
import JOSE
import JSONBytes
import Testing
import TokenRules

enum Samples {
    static let payload = #"{"iss":"i","sub":"u","aud":"a","exp":2000}"#

    static let pems: [JWTKey.Kind: String] = [
        .rsa: """
        -----BEGIN PUBLIC KEY-----
        MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAvTFrmmQJp2DI0F0lqmWc
        uyyAioa9egL9WmyyBvbzgK2BY033wwHW9srUsYL/1hR5ACJSNVJvwkB64iyYr6EB
        LnLZY1rsQFi6O/gy1NeHt6sKs56N2rB1eyQew82EVdQ6JrdXgP0ZylhdU4mftqoW
        Qxy3C9JjZoBiD3a1prc0AlrKbi+tZxniB6zl9RfZyMHG3Z0yGpefPJO1rpuZRgvD
        xsMl190DApQqhz6sqGQ57483JDmOPlNQLp/rNctRc1a2RyHpwQ3dtkdi72D+tvWl
        qbF6bTPOj171INz4aDi6Ik9BnWfPPjus+RuPyD8nOR67M2qAS2Xr3+is7UbyXpAJ
        mwIDAQAB
        -----END PUBLIC KEY-----
        """,
        .p256: """
        -----BEGIN PUBLIC KEY-----
        MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEmdlh34nzOMWWAH4qY9gibHWrgRGK
        cur/xM3z1O3O4J/aVY9QbmvQZBK2AyQTkUUF3nEAEEwyWhHe9Th8rSIOZw==
        -----END PUBLIC KEY-----
        """,
        .p384: """
        -----BEGIN PUBLIC KEY-----
        MHYwEAYHKoZIzj0CAQYFK4EEACIDYgAEc/D6At8lZhFQOx45p6ghX1W310U5o2DD
        7Owk7p0vnsEIZjpjjFgKA3OsN7P/o9sqUYgId0WmZAgUUKLCDd0uI9aZQOPc3Z9S
        RAb2uGpiQhOhWF1lvAllY3wolE/1C2BJ
        -----END PUBLIC KEY-----
        """,
        .ed25519: """
        -----BEGIN PUBLIC KEY-----
        MCowBQYDK2VwAyEAeE+kqhRB9dvEmTclOyRqoU2+cwmAXdrncJxiABn76cA=
        -----END PUBLIC KEY-----
        """,
    ]

    /// Each has the kid `k`.
    static let jwts: [JWTAlgorithm: String] = [
        .rs256: """
        eyJhbGciOiJSUzI1NiIsImtpZCI6ImsifQ.eyJpc3MiOiJpIiwic3ViIjoidSIsImF1ZCI6ImEiLCJleHAiO\
        jIwMDB9.FtewhlIMBy2MRF2_AU9-ZbQHpcscDpVYMWAJJL7gprHRkG1Fugn8ybSQXPRb5ByOOYpWhO8cRZFS\
        nmo3UcidNHiEvV_X67Dc0mfaLPR3rrUlG0PnxnVfLXbuF8ZcMLq6GbnYjSPAtNKAlskaNmGb1WVkpdm9lAPr\
        _o6bL31vY75zfEMhtrJ59NVftr2tbP15dS0aDL_A-oejN-jaoiSZjsw_Ga4ZxV0NqhDPqLrQZrNgjfr0Co2u\
        agJwy8uW7wxqrDNkTE6-mnv0H5ObXFAzqGVTIDIoQiY6hvoqnaJ6J0oKzT_fp7Adj85YTeUCu8ilawtub64w\
        L2XAT9XZStX_xg
        """,
        .rs384: """
        eyJhbGciOiJSUzM4NCIsImtpZCI6ImsifQ.eyJpc3MiOiJpIiwic3ViIjoidSIsImF1ZCI6ImEiLCJleHAiO\
        jIwMDB9.n6b6wo4Ox1OT2PI9hh781OMLddl_um0C6T2YGm9NYlaizVji5pESZTR8Lv646_hNLqgwpBIUnd_X\
        -xMdl7OaGqmNJH-jbI7xBL2ceh-4BhQ2pw4BzK8KdCPVXtChWjASAuIN4sFhAigGcNTPqvNBYlGaV5JWazlQ\
        pW5DQAVY9mhwS4pdRXRTEA8a6y13Nu66PEVs70QxgcryvBEcua1hyqcj3VaDah81HWu0cujsRzPRRhrZ5N8B\
        c_rxszWXmmd_LgIBPySj3vsViToOJBUGUFa-uQZwwcCITd60DRnGZCGe7jxSteJVYbZ0NLJTR--jUHP9hEgH\
        m-FLyrLB39txRg
        """,
        .rs512: """
        eyJhbGciOiJSUzUxMiIsImtpZCI6ImsifQ.eyJpc3MiOiJpIiwic3ViIjoidSIsImF1ZCI6ImEiLCJleHAiO\
        jIwMDB9.dHq4CNsoe3WUkj1DXoC0qwQ7DsHlZCSLPkl0j32Yce7nm-K2CYWXsJGCTeFEuDmX3WVn_rdwuSST\
        DEoCryDoEJKUgFmI0ExrEhSXj1463MzVgHIsIF5W04RzXwDdcDX2eadnMmrEmkM4G5z0gG4vW_WbZva8QXiM\
        trtKZLxCUKkUy4zFBUs5mYKogNhb23_yCD414ZojO3OSONGIyORTN3-Go5EaY5v28EjDK7VMa6d_btvka9kk\
        Cj4duCPkXKqIUXXt1taq_C1IJjPYdBIM0LBxcUydzmG6OxAl2lpo_wYpB_WkzfkwBeQlNJ8vRuCmPNnG04QC\
        pkcOGh2vVATSfQ
        """,
        .ps256: """
        eyJhbGciOiJQUzI1NiIsImtpZCI6ImsifQ.eyJpc3MiOiJpIiwic3ViIjoidSIsImF1ZCI6ImEiLCJleHAiO\
        jIwMDB9.tTShs1rcXeY-UPymIPJ7MMX-tkvcjaWPl9je9NW56NW_tVcJCn_8sP3wrmO-V4Gx2oemx4avdhM8\
        lPt4F-sEBMRJAsAOOqx5YLMMHZEXBIyfnKoNqGza8z5uXkrRA1xQWZ0JFR9yAovH1G-PLF9m8W0s5zhw-po-\
        S2PepNx__BaWzQ1bBPUGfSVea2NCegx1DlyQjNLRiMPkAIKgjrtn7jSBVBEA1cJg5Fea5hCZV-0SmOvj3--u\
        dtYmKOvgjzmPCsMZuWDYNuF5vfKqrlnG-Dn50XZfjyukmERygGjwOoL-uyyTkQQI7u_DTKJ_Fw5H3ETuyAhS\
        JLe9NKcxVAAnqw
        """,
        .es256: """
        eyJhbGciOiJFUzI1NiIsImtpZCI6ImsifQ.eyJpc3MiOiJpIiwic3ViIjoidSIsImF1ZCI6ImEiLCJleHAiO\
        jIwMDB9.uvl8ob-AtZJOn_ouhxWXnKElbLzBrXaxuwX3OaaJjHiKG2YXL8bq09FpxxJGjdclomg-sZgs2GSY\
        Gun7Bh8Pug
        """,
        .es384: """
        eyJhbGciOiJFUzM4NCIsImtpZCI6ImsifQ.eyJpc3MiOiJpIiwic3ViIjoidSIsImF1ZCI6ImEiLCJleHAiO\
        jIwMDB9.4pI1IJ1954cMO2Yi0Tg85wlAEd_dXGz4JG6jzN7Mb3R8Y5y4PKCuxce45lbBeMOpM8L8SCiXB_WP\
        1IhT6rfDVm8POApTttf_BEIVHgdSd0yl8ph3tdscfErtIeHFDKpx
        """,
        .edDSA: """
        eyJhbGciOiJFZERTQSIsImtpZCI6ImsifQ.eyJpc3MiOiJpIiwic3ViIjoidSIsImF1ZCI6ImEiLCJleHAiO\
        jIwMDB9.nYdrWzQWzZPfGF-GM5J7iLboNdFV0j-AOKh5wKLp8KRXpCeyTKi5gknpIEo5zkRc7aum3rZ5AjFB\
        tYA2KhgYDQ
        """,
    ]

    static func key(_ kind: JWTKey.Kind, id: String = "k") throws -> JWTKey {
        let pem = try #require(pems[kind])
        var key = try #require(JWTKey(pem: bytes(pem)))
        key.id = bytes(id)
        return key
    }

    static func jwt(_ algorithm: JWTAlgorithm) throws -> Bytes {
        bytes(try #require(jwts[algorithm]))
    }
}

let wrongSignature = JWTFault.signature(issuer: bytes("i"))

func bytes(_ text: String) -> Bytes { Bytes(text.utf8) }

func string(_ bytes: Bytes) -> String { String(decoding: bytes, as: UTF8.self) }

func unsigned(_ payload: Bytes, header: Bytes = bytes(#"{"alg":"EdDSA"}"#)) -> Bytes {
    Bytes([header, payload, []].map(Base64.encodeForURL).joined(separator: ".".utf8))
}

func keys(in set: Bytes, isGiven: Bool = false) throws(Problem) -> [JWTKey] {
    try JSONValue.read(set) { value throws(Problem) in try JWTKey.all(in: value, isGiven: isGiven) }
}

func keySet(_ keys: [JWTKey]) -> Bytes {
    var json = JSONWriter()
    JWTKey.write(keys, to: &json)
    return json.bytes
}

/// Returns nil if one of the keys verifies the text.
func fault(_ text: Bytes, _ keys: [JWTKey] = []) -> JWTFault? {
    do throws(JWTFault) {
        _ = try JWTVerifier.verify(SignedJWT(text), by: keys)
        return nil
    } catch {
        return error
    }
}
