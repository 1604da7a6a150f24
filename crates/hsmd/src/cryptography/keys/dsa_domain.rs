//! The domain parameters of generated DSA keys.
//!
//! Domain parameters are public and may be shared by any number of keys. Generating them takes seconds, so
//! these are fixed: a 2048-bit prime and a 256-bit subgroup, from `openssl genpkey -genparam`.

use data_encoding::HEXLOWER;
use dsa::{BoxedUint, Components};

use super::InvalidKeyError;

const P: &str = "\
    89acd376a5e127824ad4a66e52b09c1bbf0900c6a678499b82bb38fd71508ff4ed3d301808955db99ac0d2a4cf0311c4\
    cbc6182de286f5a73fe1bc3facb8371e10cdfaf1f00f7e0c3ca4c17aed26788d5225a30676fb5e382f0f54753519ce97\
    8132e2ca10bc418728667b37fa031a11e8c1d083100685042526f0eaaa23a8229cc81ec9bcd83096b08451d7b683c820\
    85384184594d284c38695ed98a716aa2139ae96cb76a400e030b0dbb00a09d3f62fa95df3e7e7d22d187663c5056f5f0\
    b7749b6b755e31f6e0073275a704324f69f80f2c811e6ebe4076fa0d04896b449647b45673fcc571816a717241fecb41\
    fc5f8c0ba798cda1080d5ba416a7c23b";

const Q: &str = "\
    f0e49918dd0792840bc0f997d0a571b8657832cdb0d6b2e933f685135d9f4521";

const G: &str = "\
    0777e22a1ec24cad31d2afb10bebe1cc6ef8842e165f95235afd0aa549be972651dee7cb8d95e3b61dc85c16fbdd7572\
    f2306797ee5348fcc338effaeae2c395cdd1e86274c81ff7a8135f225779750b057b84d17e239d4d47e72f2dc0303bdd\
    b894f737905bb3297d5869c2b164c254c248099bd163b634ff5ae89b95f3549cffeefab367169f882808df61c5a6ceef\
    f00c161b784e8457ef374efd93b3e2b14f4f85c23016e2bb18b1ee2ba892e021a1cdaca3f735da3b1acc5cb5ad8aa9a5\
    28564e30bd9db6a99083ee0527eb0d44e2308d49ec9b04864618dea1cb93f7e6d3877558222d9c4ecb785943895f6b97\
    48fb98dda5db8db36b91df794a9623d5";

pub(super) fn components() -> Result<Components, InvalidKeyError> {
    let number = |digits: &str| {
        let bytes = HEXLOWER.decode(digits.as_bytes()).map_err(|_| InvalidKeyError);
        bytes.map(|bytes| BoxedUint::from_be_slice_vartime(&bytes))
    };
    Components::from_components(number(P)?, number(Q)?, number(G)?).map_err(|_| InvalidKeyError)
}
