//! What a comparison tolerates: the expected and the printed text go in, and one of them comes out in the other's form.

mod addresses;
pub(crate) mod advice;
pub(super) mod earlier_wording;
pub(super) mod hints;
pub(crate) mod release;
pub(super) mod variation;
