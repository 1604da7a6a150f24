//! Tests that a stored type gains no variant without a new format number. An earlier release cannot decode such a
//! variant. Without a new number, it would call the store damaged, instead of asking for an upgrade.

use std::collections::BTreeSet;

use serde::de::value::Error;
use serde::de::{self, DeserializeOwned, DeserializeSeed, IntoDeserializer, Visitor};

use super::{EVENTS, SNAPSHOT, Section};
use crate::{Event, Hsm};

/// If this fails, raise the format's number, unless no release has that number yet. Then enter both new values here.
#[test]
fn a_new_variant_has_a_new_format() {
    assert_eq!((EVENTS, count_variants::<Event>()), (7, 346));
    assert_eq!((SNAPSHOT, count_variants::<(Hsm, Section)>()), (13, 285));
}

/// Returns the number of variants of all enums that a value of a type can contain.
fn count_variants<T: DeserializeOwned>() -> usize {
    let mut explorer = Explorer { pending: vec![Vec::new()], ..Explorer::default() };
    while let Some(choices) = explorer.pending.pop() {
        explorer.choices = choices;
        explorer.position = 0;
        T::deserialize(&mut explorer).unwrap();
    }
    explorer.enums.iter().map(|(_, variants)| variants.len()).sum()
}

/// A deserializer that makes up values. Each collection has one element, and each option has a value.
#[derive(Default)]
struct Explorer {
    enums: BTreeSet<(&'static str, &'static [&'static str])>,
    /// The variant to choose at each enum of the current value, in the order in which they are met.
    choices: Vec<u32>,
    position: usize,
    /// The choices that lead to variants which have not been visited yet.
    pending: Vec<Vec<u32>>,
}

/// The remaining elements of a collection, a tuple or a struct.
struct Elements<'a>(&'a mut Explorer, usize);

macro_rules! make_up {
    ($($method:ident($($parameter:ty),*) => $visit:ident($($value:expr)?);)*) => {$(
        fn $method<V: Visitor<'de>>(self, $(_: $parameter,)* visitor: V) -> Result<V::Value, Error> {
            visitor.$visit($($value)?)
        }
    )*};
}

impl<'de> de::Deserializer<'de> for &mut Explorer {
    type Error = Error;

    serde::forward_to_deserialize_any!(i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char identifier ignored_any);

    make_up! {
        deserialize_any() => visit_u8(1);
        deserialize_bool() => visit_bool(true);
        deserialize_str() => visit_str("a");
        deserialize_string() => visit_str("a");
        deserialize_bytes() => visit_bytes(&[1; 16]);
        deserialize_byte_buf() => visit_bytes(&[1; 16]);
        deserialize_unit() => visit_unit();
        deserialize_unit_struct(&'static str) => visit_unit();
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(Elements(self, 1))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(Elements(self, 1))
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(Elements(self, length))
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_seq(Elements(self, length))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        fields: &[&str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_seq(Elements(self, fields.len()))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        if self.enums.insert((name, variants)) {
            for variant in 1..u32::try_from(variants.len()).unwrap() {
                self.pending.push([&self.choices[..self.position], &[variant]].concat());
            }
        }
        visitor.visit_enum(self)
    }
}

impl<'de> de::EnumAccess<'de> for &mut Explorer {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), Error> {
        if self.position == self.choices.len() {
            self.choices.push(0);
        }
        self.position += 1;
        Ok((seed.deserialize(self.choices[self.position - 1].into_deserializer())?, self))
    }
}

impl<'de> de::VariantAccess<'de> for &mut Explorer {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(Elements(self, length))
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: &[&str], visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(Elements(self, fields.len()))
    }
}

impl<'de> de::SeqAccess<'de> for Elements<'_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        let Some(remaining) = self.1.checked_sub(1) else { return Ok(None) };
        self.1 = remaining;
        seed.deserialize(&mut *self.0).map(Some)
    }
}

impl<'de> de::MapAccess<'de> for Elements<'_> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        de::SeqAccess::next_element_seed(self, seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(&mut *self.0)
    }
}
